/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Evens out the load of the nodes, with migrations that Pacemaker's scheduler
 * has approved.
 */
#include "config.h"
#include "ops/plan/planning.h"
#include "ops/move/move-plan.h"
#include "ops/plan/reboots.h"
#include "rebalance.h"
#include "ops/registry.h"

const char *
qm__balance_node(const qm_balance_result *b, int node)
{
    return ((const qm_capacity_node *) b->spread->c->nodes->pdata[node])->name;
}

const char *
qm__balance_resource(const qm_balance_result *b, guint user)
{
    return ((const qm_capacity_user *) b->spread->c->users->pdata[user])->id;
}

static bool
make_plan(const qm_op_context *ctx, const qm_balance_request *request,
          qm_balance_result *b, GError **error)
{
    bool force = request->batch.each.force;
    g_autoptr(qm_planner) p = NULL;

    if (!qm__planner_query(ctx, true, &p, error))
        return false;
    if (p->spread->rules.policy == QM_POLICY_CONSOLIDATE)
        return qm__refuse(error,
                          "the policy is consolidate: one node is filled "
                          "up after the other");
    if (!qm__plan_balance(p, force, &b->plan, &b->effects, error))
        return false;
    b->spread = g_steal_pointer(&p->spread);
    qm__effects_find_reboots(ctx, b->effects, true);
    if (!qm__effects_accept(b->effects, force, "nothing was moved", error))
        return false;
    qm__effects_announce(ctx, b->effects, request->dry_run);
    return !request->dry_run || qm__migrations_require(ctx, b->effects, error);
}

static bool
move_all(const qm_op_context *ctx, qm_batch_options options,
         qm_balance_result *b, GError **error)
{
    unsigned failed;

    options.each.only_migrate = true;
    QM_EACH_ITEM (const qm_shift, s, b->plan->shifts)
        qm__batch_add(b->moves, &options.each, qm__balance_resource(b, s->user),
                      qm__balance_node(b, s->to));
    qm__op_begin_changes(ctx);
    qm__op_move_all(ctx, b->moves, options.parallel);
    if (qm__op_cancelled(ctx))
        return qm__fail(error, QM_ERROR_CANCELLED, "interrupted");
    failed = b->moves->len - qm__batch_moved(b->moves);
    return failed == 0 || qm__refuse(error, "%u of %u VMs could not be moved",
                                     failed, b->moves->len);
}

bool
qm__op_balance(const qm_op_context *ctx, const qm_balance_request *request,
               qm_balance_result *ret, GError **error)
{
    g_autoptr(qm_op_entry) entry = NULL;

    ret->moves = qm__batch_new();
    if (!make_plan(ctx, request, ret, error))
        return false;
    if (request->dry_run || ret->plan->shifts->len == 0)
        return true;
    if (request->confirm != NULL && !request->confirm(ret, error))
        return false;
    entry = qm__op_register("balance", NULL);
    ret->begun = true;
    return move_all(ctx, request->batch, ret, error);
}

void
qm__balance_result_clear(qm_balance_result *result)
{
    g_clear_pointer(&result->moves, g_array_unref);
    g_clear_pointer(&result->effects, g_ptr_array_unref);
    g_clear_pointer(&result->plan, qm__balance_free);
    g_clear_pointer(&result->spread, qm__spread_free);
}
