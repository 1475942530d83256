/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_POOL_ADD_H
#define QM_OPS_POOL_ADD_H

/*
 * Adds a vault pool, after all nodes have tried a vault in it.
 */
#include "ops/remote/remote.h"

typedef struct {
    const char *name;
    const char *address;
    bool force; /* skip the nodes that cannot be asked */
} qm_pool_add_request;

typedef struct {
    char *address;      /* as it is stored */
    GPtrArray *checked; /* char *: nodes that passed */
    GPtrArray *skipped; /* char *: those that were not asked */
    bool added;         /* false: it existed, and was checked again */
} qm_pool_add_result;

/* Zero @ret before the call, and clear it even on failure. */
bool
qm__op_pool_add(const qm_op_context *ctx, const qm_pool_add_request *request,
                qm_pool_add_result *ret, GError **error);
void qm__pool_add_result_clear(qm_pool_add_result *result);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_pool_add_result, qm__pool_add_result_clear)

/* Another node's part: tries once to write to a trial vault. */
extern const qm_remote_op qm__remote_try_pool;

#endif
