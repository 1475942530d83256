/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_IDENTITY_H
#define QM_IDENTITY_H

/* @xml for another VM called @name: with a new UUID, and without the addresses,
 * ports and host files that two VMs cannot share.  Its disks stay.  NULL: it
 * does not parse.  The caller frees. */
char *qm__identity_renew(const char *xml, const char *name);

/* @xml with another VM generation ID; NULL: it has none.  The caller frees. */
char *qm__identity_set_genid(const char *xml, const char *genid);

#endif
