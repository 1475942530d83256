/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_UNMOUNTED_H
#define QM_OPS_UNMOUNTED_H

/*
 * Recognizes a vault whose file system is not mounted.
 */
#include "ops/op.h"

/* @error: why the vault at @address could not be opened.  If its file system is
 * not mounted, replaces the message and returns true. */
bool qm__explain_unmounted(const char *address, GError *error);
/* Is that so for the vault of @resource? */
bool qm__vault_is_unmounted(const char *resource);

#endif
