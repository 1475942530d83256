/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_REBALANCE_H
#define QM_OPS_REBALANCE_H

/*
 * Migrates VMs to even out the load of the nodes.
 */
#include "ops/move/move.h"
#include "rating/balance.h"

typedef struct {
    qm_spread *spread; /* the cluster before */
    qm_balance *plan;
    GPtrArray *effects; /* qm_effect: of the plan */
    bool begun;         /* the plan was accepted */
    GArray *moves;      /* then: a qm_move for each of its shifts */
} qm_balance_result;

typedef struct {
    bool dry_run;
    qm_batch_options batch;
    /* Called with the plan, before any migration; may be NULL. */
    bool (*confirm)(const qm_balance_result *planned, GError **error);
} qm_balance_request;

/* Zero @ret before the call, and clear it even on failure. */
bool qm__op_balance(const qm_op_context *ctx, const qm_balance_request *request,
                    qm_balance_result *ret, GError **error);
void qm__balance_result_clear(qm_balance_result *result);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_balance_result, qm__balance_result_clear)

/* The names for the indexes in a plan. */
const char *qm__balance_node(const qm_balance_result *b, int node);
const char *qm__balance_resource(const qm_balance_result *b, guint user);

#endif
