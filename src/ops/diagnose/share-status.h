/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_SHARE_STATUS_H
#define QM_OPS_SHARE_STATUS_H

/*
 * What commands report about a shared file system that is unavailable.
 */
#include "ops/op.h"

/* @error: why the vault at @address could not be opened.  If its file system is
 * not mounted, replaces the message and returns true. */
bool qm__explain_unmounted(const char *address, GError *error);
/* Is that so for the vault of @resource? */
bool qm__vault_is_unmounted(const char *resource);

/* "paused: no space for vda", as its node reports; NULL: it does not wait for
 * storage.  The caller frees. */
char *qm__query_stall(const qm_op_context *ctx, const char *resource);
/* REFUSED: its node cannot reach its file server. */
bool qm__require_file_server(const qm_op_context *ctx, const char *resource,
                             GError **error);

#endif
