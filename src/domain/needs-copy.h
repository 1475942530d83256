/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NEEDS_COPY_H
#define QM_NEEDS_COPY_H

/*
 * A domain XML without anything that could be secret, for copies that are kept
 * only to know what the VM needs.  Pure.
 */
#include <quickmig/error.h>

/* As much of @xml as qm__needs_parse() reads.  A copy's copy is the same text.
 * CORRUPT: not XML. */
bool qm__needs_copy(const char *xml, char **ret_copy, GError **error);

#endif
