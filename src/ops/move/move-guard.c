/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A move's constraint is added only if the scheduler would then move the VM
 * and interrupt nothing else, and removed only if the VM would then stay.
 */
#include "config.h"
#include <poll.h>
#include "base/timeouts.h"
#include "ops/cluster/cluster-retry.h"
#include "ops/cluster/postponed-stop.h"
#include "ops/diagnose/explain.h"
#include "move-guard.h"
#include "ops/cluster/planning.h"
#include "ops/diagnose/share-status.h"
#include "pacemaker/rest.h"

#define CALL     (20 * QM_S)
#define MONITOR  (60 * QM_S)
#define PROBE    (10 * QM_S)
#define TRIES    3
#define RETRY_MS 700

static bool
check_place(const qm_place *place, const char *node, GError **error)
{
    if (!place->found)
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "no node of this cluster has the name %s", node);
    if (!place->online)
        return qm__refuse(error, "%s is offline", node);
    if (place->standby)
        return qm__refuse(error, "%s is in standby: quickmig undrain %s", node,
                          node);
    return !place->unusable ||
           qm__refuse(error, "%s is in maintenance, or not usable now", node);
}

/* A probe or first monitor ends by itself, and leaves the VM where it is. */
static bool
look_after_monitor(const qm_op_context *ctx, const char *resource,
                   const char *node, qm_placement *at, qm_place *place,
                   GError **error)
{
    int64_t until = qm__deadline_in(MONITOR);

    while (qm__placement_look(resource, node, qm__deadline_in(CALL), at, place,
                              error)) {
        if (!qm__same(at->pending, "Monitoring") || qm__passed(until) ||
            qm__op_cancelled(ctx))
            return true;
        qm__placement_clear_look(at);
        (void) poll(NULL, 0, RETRY_MS); /* a sleep: no descriptors */
    }
    return false;
}

/* After a cancelled migration or a cleanup, a running VM counts as stopped
 * until Pacemaker has probed it. */
static bool
look_after_probe(const qm_op_context *ctx, const char *resource,
                 const char *node, qm_placement *at, qm_place *place,
                 GError **error)
{
    g_autoptr(GError) ignored = NULL; /* the second look decides */

    if (!look_after_monitor(ctx, resource, node, at, place, error))
        return false;
    if (!at->ours || !at->managed || qm__placement_node(at) != NULL)
        return true;
    qm__placement_clear_look(at);
    (void) qm__cluster_await_rest_of(resource, qm__deadline_in(PROBE),
                                     &ignored);
    return look_after_monitor(ctx, resource, node, at, place, error);
}

bool
qm__move_check(qm_mover *v, const char *node, GError **error)
{
    const char *resource = v->target->resource;
    g_auto(qm_placement) at = {0};
    qm_place place = {0};
    qm_node from, to;

    if (!qm__require_file_server(v->ctx, resource, error) ||
        !look_after_probe(v->ctx, resource, node, &at, &place, error))
        return false;
    if (!at.found || !at.ours)
        return qm__refuse(error, "%s is not an ocf:quickmig:VirtualMachine",
                          resource);
    if (at.blocked)
        return qm__refuse_blocked(v->ctx, resource, error);
    if (!at.managed)
        return qm__refuse_unmanaged(v->ctx, resource, error);
    if (qm__placement_node(&at) == NULL)
        return qm__refuse(error, "%s does not run", resource);
    if (at.pending != NULL)
        return qm__refuse(error,
                          "%s cannot be moved now: Pacemaker is busy with it "
                          "(%s); see quickmig jobs",
                          resource, at.pending);
    if (at.nodes[1] != NULL)
        return qm__refuse(error, "%s cannot be moved now: it runs on two nodes",
                          resource);
    if (!check_place(&place, node, error) ||
        !qm__cluster_node(v->cluster, at.nodes[0], &from, error) ||
        !qm__cluster_node(v->cluster, node, &to, error))
        return false;
    g_strlcpy(v->job.resource, resource, sizeof v->job.resource);
    v->job.source = from.id;
    v->job.target = to.id;
    g_strlcpy(v->job.source_name, from.name, sizeof v->job.source_name);
    g_strlcpy(v->job.target_name, to.name, sizeof v->job.target_name);
    return true;
}

bool
qm__move_choose(qm_mover *v, char **ret_node, GError **error)
{
    const qm_move_query query = {v->target->resource, v->request->node,
                                 v->request->only_migrate};
    g_autoptr(qm_planner) p = NULL;

    return qm__planner_query(v->ctx, true, &p, error) &&
           qm__plan_best_move(p, &query, ret_node, &v->effects, error) &&
           (*ret_node != NULL ||
            qm__refuse(error, "no other node can run %s: see quickmig hosts",
                       v->request->vm));
}

static bool
simulate(const qm_mover *v, bool only_migrate, GPtrArray **ret_effects,
         GError **error)
{
    const qm_move_query query = {v->job.resource, v->job.target_name,
                                 only_migrate};
    g_autoptr(qm_planner) p = NULL;

    return qm__planner_query(v->ctx, false, &p, error) &&
           qm__plan_move(p, &query, ret_effects, error);
}

static char *
refusal(const qm_job *job)
{
    return g_strdup_printf("%s runs on %s: it is not moved to %s", job->name,
                           job->source_name, job->target_name);
}

bool
qm__move_approve(qm_mover *v, GError **error)
{
    g_autofree char *what = refusal(&v->job);
    g_autofree char *harm = NULL;

    if (v->effects == NULL &&
        !simulate(v, v->request->only_migrate, &v->effects, error))
        return false;
    if (qm__effects_can_force(v->effects, v->job.resource))
        return qm__effects_accept(v->ctx, v->effects, v->request->force, what,
                                  error);
    harm = qm__effects_harm(v->effects);
    return qm__refuse(error, "%s: %s", what, harm);
}

bool
qm__move_add_constraint(const qm_mover *v, GError **error)
{
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(GPtrArray) effects = NULL;
    g_autoptr(GError) why = NULL;
    g_autofree char *what = refusal(&v->job);
    bool ok = qm__placement_lock(&lock, &why) &&
              simulate(v, v->request->only_migrate, &effects, &why) &&
              qm__effects_recheck(effects, v->effects, what, &why);

    /* Ctrl-C also kills the scheduler. */
    if (qm__op_cancelled(v->ctx))
        return qm__fail(error, QM_ERROR_CANCELLED,
                        "%s runs on %s: the move was interrupted", v->job.name,
                        v->job.source_name);
    if (ok)
        return qm__placement_move(v->job.resource, v->job.target_name,
                                  qm__deadline_in(CALL), error);
    return qm__propagate(error, &why);
}

/* False if unknown. */
static bool
needs_constraint(const qm_op_context *ctx, const char *resource)
{
    for (unsigned i = 0; i < TRIES; i++) {
        g_autoptr(qm_planner) p = NULL;
        bool needed;

        if (qm__planner_query(ctx, false, &p, NULL) &&
            qm__plan_needs_constraint(p, resource, &needed, NULL))
            return needed;
        (void) poll(NULL, 0, RETRY_MS); /* a sleep: no descriptors */
    }
    return false;
}

bool
qm__move_keeps_constraint(const qm_op_context *ctx, const char *resource,
                          const char *node, bool quiet)
{
    bool keeps = needs_constraint(ctx, resource);

    if (keeps && !quiet)
        qm__op_warn(ctx,
                    "%s is kept on %s, which it would leave again by its other "
                    "constraints, until: crm_resource --clear --resource %s",
                    resource, node, resource);
    return keeps;
}

void
qm__move_remove_constraint(const qm_op_context *ctx, const char *resource,
                           const char *from, const char *to)
{
    g_autoptr(GPtrArray) own = g_ptr_array_new();
    g_autoptr(GError) why = NULL;

    g_ptr_array_add(own, (gpointer) resource);
    if (!qm__withdraw_moves(ctx, own, from, to, qm__deadline_in(CALL), &why))
        qm__op_warn(ctx,
                    "the move's constraint is left (%s): crm_resource --clear "
                    "--resource %s",
                    why->message, resource);
}

bool
qm__move_refuse_unmoved(const qm_mover *v, const char *node, GError **error)
{
    g_autoptr(GPtrArray) effects = NULL;
    g_autofree char *harm =
        simulate(v, false, &effects, NULL) ? qm__effects_harm(effects) : NULL;

    return qm__refuse(error, "%s runs on %s: %s", v->job.name, node,
                      harm != NULL ? harm
                                   : "Pacemaker did not move it; see its "
                                     "failures and scores (crm_mon -1rf, "
                                     "crm_simulate -sL)");
}
