/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A move begins only if the scheduler would move the VM and interrupt nothing
 * else.
 */
#include "config.h"
#include <string.h>
#include "base/timeouts.h"
#include "ops/cluster/cluster-retry.h"
#include "ops/cluster/postponed-stop.h"
#include "ops/diagnose/explain.h"
#include "engine/state/queue.h"
#include "virt/converge.h"
#include "move-guard.h"
#include "ops/plan/planning.h"
#include "ops/plan/reboots.h"
#include "ops/diagnose/share-status.h"
#include "pacemaker/rest.h"
#include "move-plan.h"
#include "ops/definition/disk-overrides.h"
#include "ops/resource/resource-plan.h"
#include "ops/lookup/remote-vault.h"
#include "pacemaker/cib.h"
#include "ops/lookup/transfer-rate.h"

#define CALL    (20 * QM_S)
#define MONITOR (60 * QM_S)
#define PROBE   (10 * QM_S)
#define HEALTH  (10 * QM_S) /* between two reports of a node */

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
        qm__cluster_await_news(until);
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

/* Is there something to move, and is @node up?  Sets the job's resource and
 * nodes. */
static bool
check(qm_mover *v, const char *node, GError **error)
{
    const char *resource = v->target->resource;
    g_auto(qm_placement) at = {0};
    qm_place place = {0};
    qm_node from, to;

    if ((qm__passed(v->healthy_until) &&
         !qm__require_file_server(v->ctx, resource, error)) ||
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

/* The time that its bandwidth limit adds, seconds. */
static unsigned
extra_time(const qm_mover *v)
{
    uint64_t speed = qm__speed_min(qm__lowest_speed(qm__vm_params(v->target)),
                                   v->request->bandwidth / QM_TURNS);

    if (speed == 0 || v->ctx->move_timeout > 0)
        return 0;
    return qm__limited_time(qm__configured_memory(v->ctx, v->target->resource),
                            speed);
}

static bool
identify(qm_mover *v, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(qm_source_note) note = NULL;
    const qm_vault_info *info;

    if (!qm__vm_ref_open(v->ctx, v->target, 0, &vault, error) ||
        !qm__source_note_read(vault, &note, error))
        return false;
    v->deadline = v->began + qm__vault_move_time(v->ctx, vault) * QM_S +
                  extra_time(v) * QM_S;
    info = qm_vault_get_info(vault);
    if (!qm__disk_overrides_movable(note, info->name, error))
        return false;
    memcpy(v->job.uuid, info->uuid, QM_UUID_LEN);
    g_strlcpy(v->job.name, info->name, sizeof v->job.name);
    return true;
}

/* The named node, or the one with most free capacity.  A drain's plan holds
 * while it can: the other nodes' capacity is planned for other VMs. */
static bool
choose(qm_mover *v, char **ret_node, GError **error)
{
    const qm_move_request *request = v->request;
    const qm_move_query query = {v->target->resource, request->node,
                                 request->only_migrate};
    g_autoptr(qm_planner) p = NULL;

    if (!qm__planner_query(v->ctx, true, &p, error))
        return false;
    if (query.node != NULL &&
        qm__planner_unfit(p, query.vm, query.node) == NULL) {
        if (!qm__plan_move(p, &query, &v->effects, error))
            return false;
        if (qm__effects_can_force(v->effects, query.vm)) {
            *ret_node = g_strdup(query.node);
            return true;
        }
        g_clear_pointer(&v->effects, g_ptr_array_unref);
    }
    if (!qm__plan_best_move(p, &query, ret_node, &v->effects, error))
        return false;
    if (*ret_node == NULL)
        return qm__refuse(error, "no other node can run %s: see quickmig hosts",
                          request->vm);
    if (g_strcmp0(*ret_node, request->node) != 0 &&
        qm__effects_count(v->effects, QM_IMPACT_HARMFUL) == 0)
        qm__mover_notify(v, "%s goes to %s, which has the most free capacity",
                         request->vm, *ret_node);
    return true;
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

static bool
approve(qm_mover *v, GError **error)
{
    g_autofree char *what = refusal(&v->job);

    if (v->effects == NULL &&
        !simulate(v, v->request->only_migrate, &v->effects, error))
        return false;
    qm__effects_find_reboots(v->ctx, v->effects, v->single);
    if (!qm__effects_can_force(v->effects, v->job.resource)) {
        g_autofree char *harm = qm__effects_harm(v->effects);

        v->result->outcome = QM_MOVE_IMPOSSIBLE;
        return qm__refuse(error, "%s: %s", what, harm);
    }
    if (!qm__effects_accept(v->effects, v->request->force, what, error)) {
        v->result->outcome = QM_MOVE_HARMFUL;
        return false;
    }
    qm__effects_announce(v->ctx, v->effects, false);
    QM_EACH_IN (qm_effect, e, v->effects)
        v->tied = v->tied || strcmp(e->resource, v->job.resource) != 0;
    return true;
}

bool
qm__move_find(qm_mover *v, GError **error)
{
    g_autoptr(qm_remote_vault) away = NULL;

    if (!qm__vm_ref_find_resource(v->ctx, v->request->vm, &v->target, error) ||
        !qm__storage_resources_of(v->ctx, v->target->resource, &v->carriers,
                                  error))
        return false;
    if (v->carriers->len == 0 && v->target->vault != NULL)
        away = qm__remote_vault_find(v->ctx, NULL, v->target->vault);
    if (v->carriers->len > 0 || away != NULL)
        v->stage = QM_STAGE_BLIND;
    if (qm__require_file_server(v->ctx, v->target->resource, NULL))
        v->healthy_until = qm__deadline_in(HEALTH);
    return true;
}

/* It includes the VMs that move along.  A batch's caller sets one for all. */
static bool
limit_bandwidth(const qm_mover *v, GError **error)
{
    g_autoptr(GString) scope = g_string_new(v->target->resource);

    QM_EACH_IN (const qm_effect, e, v->effects)
        if (e->kind == QM_EFFECT_MIGRATE &&
            strcmp(e->resource, v->target->resource) != 0)
            g_string_append_printf(scope, " %s", e->resource);
    return !v->single ||
           qm__op_limit(v->entry, v->request->bandwidth, scope->str, error);
}

bool
qm__move_admit(qm_mover *v, bool plain, GError **error)
{
    const qm_move_request *request = v->request;
    bool fixed = request->node != NULL && (plain || !request->draining);
    g_autofree char *node = fixed ? g_strdup(request->node) : NULL;

    v->entry = qm__op_register("move", request->vm);
    v->began = qm__now();
    if ((!fixed && !choose(v, &node, error)) || !check(v, node, error))
        return false;
    g_strlcpy(v->job.name, request->vm, sizeof v->job.name);
    if (strcmp(v->job.source_name, v->job.target_name) == 0) {
        (void) identify(v, NULL); /* else its resource ID names it */
        *v->result = (qm_move_result){.outcome = QM_MOVE_UNNEEDED,
                                      .vm = g_strdup(v->job.name),
                                      .node = g_steal_pointer(&node)};
        return true;
    }
    if ((v->stage != QM_STAGE_BLIND && !identify(v, error)) ||
        !qm__move_plan_require(v->ctx, v->job.resource, v->job.target_name,
                               request->mode, error) ||
        (!plain && !approve(v, error)) || !limit_bandwidth(v, error))
        return false;
    qm__boot_watch_add(&v->boots, v->ctx, v->job.resource);
    return true;
}

bool
qm__move_recheck(const qm_mover *v, const qm_planner *p, GError **error)
{
    const qm_move_query query = {v->job.resource, v->job.target_name,
                                 v->request->only_migrate};
    g_autofree char *what = refusal(&v->job);
    g_autoptr(GPtrArray) effects = NULL;

    if (!qm__plan_move(p, &query, &effects, error))
        return false;
    if (qm__effects_recheck(effects, v->effects, what, error))
        return true;
    if (v->request->draining)
        v->result->outcome = QM_MOVE_HARMFUL;
    return false;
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
