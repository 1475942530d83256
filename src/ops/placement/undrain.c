/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Takes a node out of standby and migrates back the VMs that a drain recorded.
 * VMs that Pacemaker returns by itself are not moved twice; stopped ones stay
 * stopped.
 */
#include "config.h"
#include "base/each.h"
#include "base/timeouts.h"
#include "ops/cluster/cluster-retry.h"
#include "drain.h"
#include "ops/move/move-constraints.h"
#include "pacemaker/change.h"
#include "pacemaker/cluster.h"
#include "pacemaker/drain-record.h"
#include "pacemaker/rest.h"
#include "ops/registry.h"
#include "ops/lookup/resource-defaults.h"
#include "ops/resource/resource-plan.h"
#include "ops/move/boot-watch.h"
#include "ops/plan/reboots.h"
#include "ops/lookup/transfer-rate.h"

#define CALL (20 * QM_S)
/* For Pacemaker's own migrations: a base time, and more for each VM. */
#define IDLE     (60 * QM_S)
#define IDLE_ONE (30 * QM_S)

typedef struct {
    const qm_op_context *ctx;
    const qm_drain_request *request;
    const char *node;
    char *refusal;             /* how its message begins */
    qm_planner *before;        /* the cluster before any change */
    const GPtrArray *accepted; /* the effects that were planned */
    GStrv recorded;            /* resources that the drain recorded */
    GPtrArray *stayed;         /* those that did not return */
    unsigned moved;
    bool up; /* the node can run VMs, or was not checked */
} undrain;

static bool
is_up(const undrain *u, const qm_status *state)
{
    g_auto(qm_placement) at = {0};
    qm_place place = {0};

    qm__placement_of_status(state, NULL, u->node, &at, &place);
    return place.found && place.online && !place.standby && !place.unusable;
}

static bool
is_elsewhere(const undrain *u, const qm_status *state, const char *resource)
{
    return qm__resource_location(state, resource, u->node) == QM_IS_ELSEWHERE;
}

/* Adds the constraints of the VMs that are still elsewhere, as far as Pacemaker
 * would move them. */
static bool
pin(const undrain *u, GStrv vms, qm_node_plan *plan, qm_planner **ret,
    GError **error)
{
    g_autoptr(qm_lock) lock = NULL;

    return qm__placement_lock(&lock, error) &&
           qm__planner_query(u->ctx, false, ret, error) &&
           qm__plan_undrain(*ret, u->node, vms, true, plan, error) &&
           qm__effects_recheck(plan->effects, u->accepted, u->refusal, error) &&
           qm__plan_apply(*ret, plan, NULL, error);
}

/* Moves @vms back in one transition.  An error is a warning: they stay. */
static void
move_together(const undrain *u, GStrv vms)
{
    g_autoptr(qm_planner) p = NULL;
    g_auto(qm_node_plan) plan = {0};
    g_autoptr(GError) why = NULL;
    g_autoptr(GPtrArray) pinned = g_ptr_array_new(), kept = NULL;
    uint64_t memory = 0;
    bool idle = false;

    if (pin(u, vms, &plan, &p, &why)) {
        QM_EACH_STRING (vm, vms)
            memory += qm__cib_vm_memory(p->cib, vm);
        idle = qm__await_idle(
            u->ctx,
            qm__deadline_in(qm__move_time(u->ctx->move_timeout, memory, 0) *
                            QM_S),
            &why);
    }
    if (!idle)
        qm__op_warn(u->ctx, "%s", why->message);
    QM_EACH_ITEM (const qm_planned_move, m, plan.moves)
        if (m->pinned)
            g_ptr_array_add(pinned, m->resource);
    kept = idle ? qm__moves_to_keep(u->ctx, pinned, false) : NULL;
    QM_EACH_IN (char, id, kept)
        g_ptr_array_remove(pinned, id);
    qm__moves_withdraw(u->ctx, pinned, u->node);
}

/* False: cancelled. */
static bool
move_all(undrain *u, const qm_node_plan *plan, const qm_status *state)
{
    g_autoptr(GStrvBuilder) builder = g_strv_builder_new();
    g_autoptr(GArray) batch = qm__batch_new();
    g_auto(GStrv) together = NULL;

    QM_EACH_STRING (id, u->recorded) {
        const qm_planned_move *m = qm__node_plan_find(plan, id);

        if (!is_elsewhere(u, state, id))
            continue;
        if (m != NULL && m->pinned)
            g_strv_builder_add(builder, id);
        else
            qm__batch_add(batch, &u->request->batch.each, id, u->node);
    }
    together = g_strv_builder_end(builder);
    qm__op_begin_changes(u->ctx);
    qm__op_move_all(u->ctx, batch, u->request->batch.parallel);
    if (!qm__op_cancelled(u->ctx) && together[0] != NULL)
        move_together(u, together);
    return !qm__op_cancelled(u->ctx);
}

static bool
record(const undrain *u, GError **error)
{
    return qm__drain_record_write(u->before->cib, u->node, u->stayed, true,
                                  error);
}

static int64_t
idle_time(const undrain *u)
{
    if (u->ctx->move_timeout > 0)
        return u->ctx->move_timeout * QM_S;
    return IDLE + g_strv_length(u->recorded) * IDLE_ONE;
}

/* VMs that did not return stay recorded, for another attempt. */
static bool
bring_back(undrain *u, const qm_node_plan *plan, GError **error)
{
    g_autoptr(qm_status) before = NULL, state = NULL, after = NULL;
    bool done;

    if (!qm__placement_query(qm__deadline_in(CALL), &before, error))
        return false;
    u->up = is_up(u, before);
    if (!u->up) {
        (void) qm__drain_count_returned(u->recorded, u->node, before, before,
                                        u->stayed);
        return true;
    }
    /* If it does not become idle, the moves report the problem. */
    (void) qm__cluster_await_rest(qm__deadline_in(idle_time(u)), NULL);
    if (!qm__placement_query(qm__deadline_in(CALL), &state, error))
        return false;
    done = move_all(u, plan, state);
    if (!qm__placement_query(qm__deadline_in(CALL), &after, error))
        return false;
    u->moved = qm__drain_count_returned(u->recorded, u->node, before, after,
                                        u->stayed);
    if (!record(u, error))
        return false;
    if (done)
        return true;
    return qm__fail(
        error, QM_ERROR_CANCELLED,
        "interrupted: %s takes VMs again, and %u of them are elsewhere",
        u->node, u->stayed->len);
}

static bool
check_returned(const undrain *u, GError **error)
{
    if (u->stayed->len == 0)
        return true;
    if (!u->up)
        return qm__refuse(
            error,
            "%u of the VMs that ran on %s can't come back before it is "
            "up: then quickmig undrain %s",
            u->stayed->len, u->node, u->node);
    return qm__refuse(
        error, "%u of the VMs that ran on %s did not come back, %s first",
        u->stayed->len, u->node, (const char *) u->stayed->pdata[0]);
}

static bool
plan(undrain *u, qm_undrain_result *ret, GError **error)
{
    if (!qm__planner_query(u->ctx, false, &u->before, error))
        return false;
    u->recorded = u->request->stay
                      ? g_new0(char *, 1)
                      : qm__drain_record_read(u->before->cib, u->node);
    if (!qm__plan_undrain(u->before, u->node, u->recorded, false, &ret->plan,
                          error))
        return false;
    u->accepted = ret->plan.effects;
    qm__effects_find_reboots(u->ctx, ret->plan.effects, true);
    ret->refused = !qm__effects_accept(
        ret->plan.effects, u->request->batch.each.force, u->refusal, error);
    return !ret->refused &&
           qm__drain_check_migrations(u->ctx, u->request, &ret->plan, error);
}

static bool
carry_out(undrain *u, qm_undrain_result *ret, GError **error)
{
    g_auto(qm_boot_watch) boots = {0};

    if (!qm__effects_confirm(u->ctx, ret->plan.effects, error))
        return false;
    qm__boot_watch_add_all(&boots, u->ctx, u->recorded,
                           g_strv_length(u->recorded));
    if (!qm__node_set_standby(u->node, false, error) ||
        (qm__cib_transient(u->before->cib, u->node, "standby") != NULL &&
         !qm__node_end_transient_standby(u->node, qm__deadline_in(CALL),
                                         error)) ||
        !(u->recorded[0] != NULL ? bring_back(u, &ret->plan, error)
                                 : record(u, error)))
        return false;
    ret->up = u->up;
    ret->moved = u->moved;
    ret->stayed = g_new0(char *, u->stayed->len + 1);
    for (guint i = 0; i < u->stayed->len; i++)
        ret->stayed[i] = g_strdup(u->stayed->pdata[i]);
    return qm__boot_watch_check(&boots, u->ctx, error) &&
           check_returned(u, error);
}

bool
qm__op_undrain(const qm_op_context *ctx, const qm_drain_request *request,
               qm_undrain_result *ret, GError **error)
{
    g_autoptr(qm_op_entry) entry =
        request->dry_run ? NULL : qm__op_register("undrain", request->node);
    undrain u = {.ctx = ctx,
                 .request = request,
                 .node = request->node,
                 .refusal =
                     g_strdup_printf("%s is not undrained", request->node),
                 .stayed = g_ptr_array_new(),
                 .up = true};
    g_autofree char *scope = g_strconcat("to=", u.node, NULL);
    bool ok =
        qm__require_node(ctx, u.node, error) && plan(&u, ret, error) &&
        (request->dry_run ||
         (qm__op_limit(entry, request->batch.each.bandwidth, scope, error) &&
          carry_out(&u, ret, error)));

    g_ptr_array_unref(u.stayed);
    g_strfreev(u.recorded);
    qm__planner_free(u.before);
    g_free(u.refusal);
    return ok;
}
