/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_SHARE_STATUS_H
#define QM_OPS_SHARE_STATUS_H

/*
 * What commands report about a shared file system that is unavailable.
 */
#include "ops/op.h"

/* "paused: no space for vda", as its node reports; NULL: it does not wait for
 * storage.  The caller frees. */
char *qm__query_stall(const qm_op_context *ctx, const char *resource);
/* REFUSED: its node cannot reach its file server. */
bool qm__require_file_server(const qm_op_context *ctx, const char *resource,
                             GError **error);

#endif
