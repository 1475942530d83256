/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_MACHINE_TYPE_H
#define QM_MACHINE_TYPE_H

/*
 * The machine type of a domain XML.  Pure.
 */

/* @xml with this machine type, and otherwise byte for byte the same.  NULL: it
 * has that type already, or no <os><type>.  The caller frees. */
char *qm__machine_type_set(const char *xml, const char *machine);

#endif
