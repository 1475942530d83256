/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Pre-copies the guest's memory, asks Pacemaker for the migration, and follows
 * it. Pacemaker and the agent do the work.  No constraint is left behind,
 * unless the VM would move back without it.
 */
#include "config.h"
#include <string.h>
#include "arrival.h"
#include "base/timeouts.h"
#include "ops/cluster/cluster-retry.h"
#include "ops/definition/disk-overrides.h"
#include "ops/diagnose/explain.h"
#include "move-guard.h"
#include "move-plan.h"
#include "move-with-storage.h"
#include "move.h"
#include "pacemaker/probe-history.h"
#include "ops/cluster/planning.h"
#include "ops/registry.h"
#include "ops/remote/remote-vault.h"
#include "ops/resource/resource-plan.h"

#define ANSWER       (10 * QM_S) /* for the source's daemon to begin */
#define SHOW_EVERY   (200 * QM_MS)
#define POLL_EVERY   QM_S          /* polls of the cluster */
#define POLL_SOON    (200 * QM_MS) /* … when the guest has arrived */
#define CALL         (20 * QM_S)
#define AFTER_CANCEL (30 * QM_S)
#define BEGIN        (20 * QM_S) /* for Pacemaker to act */
#define WITHDRAWN    (5 * QM_S)  /* the same, once the constraint is removed */
#define IDLE         (60 * QM_S) /* for all that Pacemaker does */

#define TOO_LONG "took longer than its --timeout"

typedef qm_mover mover;

static void notify(const mover *v, const char *format, ...) G_GNUC_PRINTF(2, 3);

static void
notify(const mover *v, const char *format, ...)
{
    g_autofree char *text = NULL;
    va_list args;

    va_start(args, format);
    text = g_strdup_vprintf(format, args);
    va_end(args);
    if (v->request->notice != NULL)
        v->request->notice(v->request->opaque, text);
}

static void
report_progress(mover *v)
{
    const qm_migration *m = qm__migrations_of(v->moves, v->job.uuid);
    g_autofree char *cause = NULL;

    if (m == NULL)
        return;
    cause = qm__stall_watch_check(&v->stall, v->ctx, v->target, m);
    if (cause != NULL)
        notify(v, "the migration of %s is waiting: %s", v->job.name, cause);
    if (v->request->progress != NULL)
        v->request->progress(v->request->opaque, m);
}

/* --- checks -------------------------------------------------------------- */

static bool
identify(mover *v, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(qm_source_note) note = NULL;
    const qm_vault_info *info;

    if (!qm__vm_ref_open(v->ctx, v->target, 0, &vault, error) ||
        !qm__source_note_read(vault, &note, error))
        return false;
    v->deadline = v->began + qm__vault_move_time(v->ctx, vault) * QM_S;
    info = qm_vault_get_info(vault);
    if (!qm__disk_overrides_movable(note, info->name, error))
        return false;
    memcpy(v->job.uuid, info->uuid, QM_UUID_LEN);
    g_strlcpy(v->job.name, info->name, sizeof v->job.name);
    return true;
}

/* --- pre-copy ------------------------------------------------------------ */

static bool
is_precopied(const GArray *moves, void *opaque)
{
    const mover *v = opaque;
    const qm_migration *m = qm__migrations_of(moves, v->job.uuid);

    return qm__op_cancelled(v->ctx) ||
           (m != NULL && m->has_source &&
            (m->source.phase == QM_PHASE_WAIT ||
             m->source.phase >= QM_PHASE_COMMITTED));
}

static bool
has_begun(const GArray *moves, void *opaque)
{
    const mover *v = opaque;
    const qm_migration *m = qm__migrations_of(moves, v->job.uuid);

    return qm__op_cancelled(v->ctx) || (m != NULL && m->has_source);
}

/* By the request's mode, else the resource's.  libvirt cannot hold a direct
 * migration back until Pacemaker asks for it. */
static bool
may_precopy(const mover *v, const qm_resource *r)
{
    qm_params params = *r->params;

    (void) qm__mode_parse(v->request->mode, &params.mode); /* if it has one */
    return params.mode != QM_MODE_QUICK &&
           qm__params_transport(&params)->can_precopy;
}

/* A source of the first release writes unencrypted unless it is sent the
 * secret. */
static void
set_offer_params(const qm_params *p, qm_offer_params *to)
{
    qm__offer_tell(to, p->vault, p->hypervisor, p->image_secret,
                   p->network_map);
    to->downtime_limit_ms = p->downtime_limit_ms;
    to->reconnect_limit_s = p->reconnect_limit_s;
    to->allow_unfenced = p->allow_unfenced;
}

/* @ret_wanted: false: it is not pre-copied. */
static bool
make_offer(const mover *v, qm_offer *offer, bool *ret_wanted, GError **error)
{
    g_autoptr(GPtrArray) resources = NULL;

    *ret_wanted = false;
    if (!qm__cluster_resources(v->job.source_name, qm__deadline_in(CALL),
                               &resources, error))
        return false;
    QM_EACH_IN (const qm_resource, r, resources) {
        if (strcmp(r->id, v->target->resource) != 0)
            continue;
        *ret_wanted = may_precopy(v, r);
        set_offer_params(r->params, &offer->params);
    }
    offer->timeout_ms = (uint32_t) (qm__remaining(v->deadline) / QM_MS);
    return true;
}

/* Copies memory while the guest runs, before Pacemaker is involved.  If that
 * fails, a plain migration follows. */
static bool
precopy(mover *v, GError **error)
{
    qm_message m = {.kind = QM_MESSAGE_PRECOPY, .job = v->job};
    const qm_migration *move;
    bool wanted;

    if (v->request->no_precopy || !qm__peer_has_daemon(v->peer, v->job.source))
        return true;
    if (!make_offer(v, &m.offer, &wanted, error))
        return false;
    if (!wanted)
        return true;
    qm__peer_send(v->peer, &m);
    if (!qm__migrations_receive(v->moves, v->peer, qm__deadline_in(ANSWER),
                                has_begun, v, error))
        return false;
    while (has_begun(v->moves, v) && !is_precopied(v->moves, v) &&
           !qm__passed(v->deadline)) {
        report_progress(v);
        if (!qm__migrations_receive(v->moves, v->peer,
                                    qm__deadline_in(SHOW_EVERY), is_precopied,
                                    v, error))
            return false;
    }
    move = qm__migrations_of(v->moves, v->job.uuid);
    if (move != NULL && move->source.phase == QM_PHASE_CANCELLED)
        return qm__refuse(error, "%s stays on %s: %s", v->job.name,
                          v->job.source_name, move->source.text);
    if (move != NULL && move->source.phase == QM_PHASE_FAILED) {
        notify(v, "the memory was not pre-copied: %s", move->source.text);
        /* Otherwise the migration itself would appear to have failed. */
        g_array_set_size(v->moves, 0);
    }
    return true;
}

/* --- the move ------------------------------------------------------------ */

static bool
is_over(const GArray *moves, void *opaque)
{
    const mover *v = opaque;
    const qm_migration *m = qm__migrations_of(moves, v->job.uuid);

    return (qm__op_cancelled(v->ctx) && v->cancelled == NULL) ||
           qm__op_abandoned(v->ctx) ||
           (m != NULL && m->has_target && m->target.phase == QM_PHASE_DONE);
}

static void
remove_constraint(mover *v)
{
    if (v->constrained)
        qm__move_remove_constraint(v->ctx, v->target->resource,
                                   v->job.source_name, v->job.target_name);
    v->constrained = false;
}

static void
send_cancel_message(const mover *v)
{
    qm_message m = {.kind = QM_MESSAGE_CANCEL, .job = v->job};

    g_snprintf(m.job.text, sizeof m.job.text, "quickmig move %s", v->cancelled);
    qm__peer_send(v->peer, &m);
}

static void
cancel(mover *v, const char *why)
{
    v->cancelled = why;
    v->deadline = qm__deadline_in(AFTER_CANCEL);
    notify(v, "cancelling");
    send_cancel_message(v);
    /* Without the constraint Pacemaker does not begin it; if it just has, a
     * report will arrive. */
    if (qm__migrations_of(v->moves, v->job.uuid) == NULL)
        remove_constraint(v);
    v->begin_by = qm__deadline_in(WITHDRAWN);
}

/* Cancels on request or at the deadline.  Fails if the cancellation times out,
 * too, or is abandoned. */
static bool
check_cancel(mover *v, GError **error)
{
    if (v->cancelled == NULL && qm__op_cancelled(v->ctx))
        cancel(v, "was interrupted");
    else if (v->cancelled == NULL && qm__passed(v->deadline))
        cancel(v, TOO_LONG);
    if (!qm__op_abandoned(v->ctx) && !qm__passed(v->deadline))
        return true;
    return qm__fail(error, QM_ERROR_TIMEOUT,
                    "%s has not arrived%s; see quickmig jobs", v->job.name,
                    !qm__op_abandoned(v->ctx) ? " in time" : " yet");
}

/* Without the constraint, colocated resources would pull the VM back. */
static void
leave_constraint(mover *v)
{
    qm__op_warn(v->ctx,
                "resources colocated with %s are still moving: when they have "
                "arrived, run crm_resource --clear --resource %s",
                v->job.name, v->target->resource);
    v->constrained = false;
}

/* Has the move ended?  A VM on the destination may be pulled back by resources
 * that are still moving; one elsewhere may still be migrating. */
static bool
has_ended(mover *v, const qm_migration *m, const qm_arrival *at)
{
    bool there = g_strcmp0(at->node, v->job.target_name) == 0;
    bool waited = v->idle || qm__passed(v->begin_by);

    if (at->node != NULL
            ? !qm__migration_is_outcome(m, &v->job, at->node, waited)
            : !at->nowhere || !waited)
        return false;
    if (v->idle || v->cancelled != NULL || (there && !v->tied))
        return true;
    v->idle = qm__await_idle(
        v->ctx, there ? v->deadline : MIN(v->deadline, qm__deadline_in(IDLE)),
        NULL);
    if (v->idle || !there)
        return false; /* poll again */
    leave_constraint(v);
    return true;
}

/* Waits until the VM has arrived, or Pacemaker has decided otherwise. @ret_node
 * NULL: it runs nowhere. */
static bool
follow(mover *v, char **ret_node, GError **error)
{
    int64_t poll_at = qm__deadline_in(POLL_EVERY);

    if (v->cancelled == NULL)
        v->begin_by = qm__deadline_in(BEGIN);
    for (;;) {
        qm_arrival at;
        const qm_migration *m;
        bool was_done = v->done;

        if (!check_cancel(v, error))
            return false;
        report_progress(v);
        if (!qm__migrations_receive(v->moves, v->peer,
                                    qm__deadline_in(SHOW_EVERY),
                                    v->done ? NULL : is_over, v, error))
            return false;
        m = qm__migrations_of(v->moves, v->job.uuid);
        if (m != NULL && m->has_source && !qm__phase_ended(m->source.phase))
            v->begin_by = qm__deadline_in(BEGIN);
        v->done =
            m != NULL && m->has_target && m->target.phase == QM_PHASE_DONE;
        if (v->done && !was_done)
            poll_at = qm__deadline_in(POLL_SOON);
        /* Pacemaker has no news during the copy, and a query that coincides
         * with the switchover would compete with it for the CPU. */
        if (!qm__passed(poll_at) || (v->cancelled == NULL && !v->done &&
                                     qm__stall_watch_is_copying(&v->stall, m)))
            continue;
        poll_at = qm__deadline_in(v->done ? POLL_SOON : POLL_EVERY);
        if (v->cancelled != NULL)
            send_cancel_message(v); /* the source may have begun since */
        if (!qm__arrival_poll(v->ctx, v->target, &at, error))
            return false;
        if (has_ended(v, m, &at)) {
            *ret_node = at.node;
            return true;
        }
        g_free(at.node);
    }
}

static bool
set_mode(mover *v, GError **error)
{
    if (v->request->mode == NULL)
        return true;
    v->mode_set = true;
    return qm__cluster_set_mode(v->target->resource, v->job.source_name,
                                v->request->mode, qm__deadline_in(CALL), error);
}

static void
clear_mode(const mover *v)
{
    g_autoptr(GError) why = NULL;

    if (v->mode_set &&
        !qm__cluster_set_mode(v->target->resource, v->job.source_name, NULL,
                              qm__deadline_in(CALL), &why))
        qm__op_warn(v->ctx, "%s", why->message);
}

/* The report that says why it failed; NULL: none. */
static const qm_job *
failure_of(const qm_migration *m)
{
    bool source = m != NULL && m->has_source && m->source.text[0] != '\0';

    if (source && m->source.phase >= QM_PHASE_FAILED)
        return &m->source;
    if (m != NULL && m->has_target && m->target.phase == QM_PHASE_FAILED)
        return &m->target;
    return NULL;
}

/* The VM has ended up somewhere else. */
static bool
fail_unmoved(const mover *v, const char *node, GError **error)
{
    const qm_job *failure =
        failure_of(qm__migrations_of(v->moves, v->job.uuid));

    if (node == NULL)
        return qm__refuse_down(v->ctx, v->target, v->job.name, error);
    if (failure != NULL && failure->side == QM_SIDE_TARGET)
        return qm__refuse(error, "%s runs on %s: %s could not resume it: %s",
                          v->job.name, node, v->job.target_name, failure->text);
    if (failure != NULL)
        return qm__refuse(error, "%s runs on %s: %s", v->job.name, node,
                          failure->text);
    if (v->cancelled != NULL)
        return qm__refuse(error,
                          "%s runs on %s: the move is cancelled: quickmig "
                          "move %s",
                          v->job.name, node, v->cancelled);
    return qm__move_refuse_unmoved(v, node, error);
}

static bool
migrate(mover *v, qm_move_result *ret, GError **error)
{
    g_autofree char *node = NULL;
    const qm_migration *last;
    bool moved;

    if (qm__peer_has_daemon(v->peer, v->job.source) &&
        !qm__peer_has_daemon(v->peer, v->job.target))
        notify(v,
               "quickmigd does not run on %s: %s will be paused until it is "
               "restored there",
               v->job.target_name, v->job.name);
    if (!precopy(v, error))
        return false;
    if (qm__op_cancelled(v->ctx)) {
        cancel(v, "was interrupted");
    } else if (qm__passed(v->deadline)) {
        cancel(v, TOO_LONG);
    } else {
        v->constrained = true;
        if (!set_mode(v, error) || !qm__move_add_constraint(v, error)) {
            cancel(v, "failed"); /* discards the pre-copy */
            return false;
        }
    }
    if (!follow(v, &node, error))
        return false;
    if (v->request->progress != NULL)
        v->request->progress(v->request->opaque, NULL);
    moved = g_strcmp0(node, v->job.target_name) == 0;
    last = qm__migrations_of(v->moves, v->job.uuid);
    *ret = (qm_move_result){.outcome =
                                moved ? QM_MOVE_ARRIVED : QM_MOVE_NOT_ARRIVED,
                            .vm = g_strdup(v->job.name),
                            .node = g_strdup(node),
                            .total_us = qm__now() - v->began};
    if (last != NULL)
        ret->last = *last;
    return moved || fail_unmoved(v, node, error);
}

/* The named node, or the one with most free capacity. */
static bool
choose(mover *v, char **ret_node, GError **error)
{
    const qm_move_request *request = v->request;

    if (request->node != NULL && !request->draining) {
        *ret_node = g_strdup(request->node);
        return true;
    }
    if (!qm__move_choose(v, ret_node, error))
        return false;
    if (g_strcmp0(*ret_node, request->node) != 0 &&
        qm__effects_count(v->effects, QM_IMPACT_HARMFUL) == 0)
        notify(v, "%s goes to %s, which has the most free capacity",
               request->vm, *ret_node);
    return true;
}

static bool
approve(mover *v, qm_move_result *ret, GError **error)
{
    if (!qm__move_approve(v, error)) {
        if (v->effects != NULL)
            ret->outcome = qm__effects_can_force(v->effects, v->job.resource)
                               ? QM_MOVE_HARMFUL
                               : QM_MOVE_IMPOSSIBLE;
        return false;
    }
    QM_EACH_IN (qm_effect, e, v->effects)
        v->tied = v->tied || strcmp(e->resource, v->job.resource) != 0;
    return true;
}

static bool
move(mover *v, qm_move_result *ret, GError **error)
{
    const qm_move_request *request = v->request;
    g_autoptr(GPtrArray) carriers = NULL;
    g_autoptr(qm_remote_vault) away = NULL;
    g_autofree char *node = NULL;
    bool blind, ok; /* the vault does not show the progress here */

    if (v->target->resource == NULL)
        return qm__refuse(error, "%s is not a resource of this cluster",
                          request->vm);
    if (!choose(v, &node, error) || !qm__move_check(v, node, error))
        return false;
    g_strlcpy(v->job.name, request->vm, sizeof v->job.name);
    if (strcmp(v->job.source_name, v->job.target_name) == 0) {
        *ret = (qm_move_result){.outcome = QM_MOVE_UNNEEDED,
                                .vm = g_strdup(request->vm),
                                .node = g_steal_pointer(&node)};
        return true;
    }
    if (!qm__storage_resources_of(v->ctx, v->job.resource, &carriers, error))
        return false;
    if (carriers->len == 0)
        away = qm__remote_vault_find(v->ctx, NULL, v->target->vault);
    blind = carriers->len > 0 || away != NULL;
    if ((!blind && !identify(v, error)) ||
        !qm__move_plan_require(v->ctx, v->job.resource, v->job.target_name,
                               request->mode, error) ||
        !approve(v, ret, error))
        return false;
    qm__boot_watch_add(&v->boots, v->ctx, v->job.resource);
    if (blind)
        return qm__move_with_storage(v, carriers, ret, error);
    if (request->confirm != NULL &&
        !request->confirm(request->opaque, node, error))
        return false;
    /* Requests to other nodes cannot be made while this is open. */
    if (!qm__peer_open(false, qm__op_deadline(v->ctx), &v->peer, error))
        return false;
    qm__op_begin_changes(v->ctx);
    ok = migrate(v, ret, error);
    if (!ok || !v->constrained ||
        !qm__move_keeps_constraint(v->ctx, v->job.resource, node,
                                   request->draining))
        remove_constraint(v);
    clear_mode(v);
    if (ret->outcome == QM_MOVE_NOT_ARRIVED) /* or quickmigd does, later */
        (void) qm__probe_duplicates_settle(qm__deadline_in(WITHDRAWN), NULL);
    return ok;
}

bool
qm__op_move(const qm_op_context *ctx, const qm_move_request *request,
            qm_move_result *ret, GError **error)
{
    g_autoptr(qm_op_entry) entry = qm__op_register("move", request->vm);
    g_autoptr(qm_vm_ref) target = NULL;
    g_autoptr(qm_cluster) cluster = NULL;
    g_autoptr(GArray) moves = qm__migrations_new();
    g_autoptr(GError) also = NULL;
    mover v = {.ctx = ctx, .request = request, .moves = moves};
    bool ok;

    v.began = qm__now();
    v.deadline = INT64_MAX; /* until the memory size is known */
    if (!qm__vm_ref_find(ctx, request->vm, &target, error) ||
        !qm__cluster_open(qm__op_deadline(ctx), &cluster, error))
        return false;
    v.target = target;
    v.cluster = cluster;
    ok = move(&v, ret, error);
    qm__peer_close(v.peer);
    if (ok && !qm__boot_watch_check(&v.boots, ctx, error)) {
        g_prefix_error(error, "on %s, ", ret->node);
        ret->outcome = QM_MOVE_NOT_ARRIVED;
        ok = false;
    } else if (ret->outcome == QM_MOVE_NOT_ARRIVED &&
               !qm__boot_watch_check(&v.boots, ctx, &also)) {
        qm__op_warn(ctx, "%s", also->message);
    }
    qm__boot_watch_clear(&v.boots);
    ret->effects = v.effects;
    return ok;
}

void
qm__move_result_clear(qm_move_result *result)
{
    g_clear_pointer(&result->vm, g_free);
    g_clear_pointer(&result->node, g_free);
    g_clear_pointer(&result->effects, g_ptr_array_unref);
}
