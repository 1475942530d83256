/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_DISCARD_H
#define QM_OPS_DISCARD_H

/*
 * Discards a stopped VM's saved memory.
 */
#include <quickmig/vault.h>
#include "ops/remote/remote.h"

typedef struct {
    const char *vm; /* resource id, VM name or vault address */
    bool confirmed; /* do not ask */
} qm_discard_request;

typedef struct {
    qm_vault_info info;
    qm_record dropped; /* the record before */
} qm_discard_result;

bool qm__op_discard(const qm_op_context *ctx, const qm_discard_request *request,
                    qm_discard_result *ret, GError **error);

extern const qm_remote_op qm__remote_discard;

#endif
