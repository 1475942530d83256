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
#include "cluster-retry.h"
#include "disk-overrides.h"
#include "forecast.h"
#include "move-with-storage.h"
#include "move.h"
#include "pacemaker/cluster.h"
#include "registry.h"
#include "resource-plan.h"

#define ANSWER       (10 * QM_S) /* for the source's daemon to begin */
#define SHOW_EVERY   (200 * QM_MS)
#define POLL_EVERY   QM_S          /* polls of the cluster */
#define POLL_SOON    (200 * QM_MS) /* … when the guest has arrived */
#define CALL         (20 * QM_S)
#define AFTER_CANCEL (30 * QM_S)
#define BEGIN        (20 * QM_S) /* for Pacemaker to act */
#define WITHDRAWN    (5 * QM_S)  /* the same, once the constraint is removed */
#define IDLE         (60 * QM_S) /* for all that Pacemaker does */
#define RECONNECT_S  120         /* the agent's defaults */
#define DOWNTIME_MS  300

#define TOO_LONG "took longer than its --timeout"

typedef struct {
    const qm_op_context *ctx;
    const qm_move_request *request;
    qm_vm_ref *target; /* resource and vault */
    qm_cluster *cluster;
    qm_peer *peer;
    GArray *moves;
    qm_job job; /* identifies the migration in messages */
    int64_t began, deadline;
    int64_t begin_by; /* Pacemaker starts the migration by then, or never */
    bool constrained; /* our location constraint may exist */
    const char *cancelled; /* the reason; NULL: not cancelled */
    bool mode_set;         /* the source node has the mode attribute */
    bool done;             /* the destination has reported success */
    bool tied;             /* other resources are colocated with it */
    bool idle;             /* Pacemaker has become idle since the move */
} mover;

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
report_progress(const mover *v)
{
    const qm_migration *m = qm__migrations_of(v->moves, v->job.uuid);

    if (m != NULL && v->request->progress != NULL)
        v->request->progress(v->request->opaque, m);
}

/* --- checks -------------------------------------------------------------- */

static bool
check_place(const qm_place *place, const char *node, GError **error)
{
    if (!place->found) {
        g_set_error(error, QM_ERROR, QM_ERROR_NOT_FOUND,
                    "no node of this cluster has the name %s", node);
        return false;
    }
    if (!place->online)
        return qm__refuse(error, "%s is offline", node);
    if (place->standby)
        return qm__refuse(error, "%s is in standby: quickmig undrain %s", node,
                          node);
    return !place->unusable ||
           qm__refuse(error, "%s is in maintenance, or not usable now", node);
}

/* Is there something to move, and may it go there?  Fills in the job. */
static bool
check(mover *v, const char *node, GError **error)
{
    qm_placement at = {0};
    qm_place place = {0};
    qm_node from, to;
    bool ok = false;

    if (v->target->resource == NULL)
        return qm__refuse(error, "%s is not a resource of this cluster",
                          v->request->vm);
    if (!qm__placement_look(v->target->resource, node, qm__deadline_in(CALL),
                            &at, &place, error))
        return false;
    if (!at.found || !at.ours)
        (void) qm__refuse(error, "%s is not an ocf:quickmig:VirtualMachine",
                          v->target->resource);
    else if (!at.managed || at.blocked)
        (void) qm__refuse(error, "Pacemaker does not manage %s now",
                          v->target->resource);
    else if (at.nodes == NULL || at.nodes[0] == NULL)
        (void) qm__refuse(error, "%s does not run", v->target->resource);
    else if (at.nodes[1] != NULL || at.pending != NULL)
        (void) qm__refuse(
            error, "%s cannot be moved now: %s", v->target->resource,
            at.pending != NULL ? at.pending : "it runs on two nodes");
    else
        ok = check_place(&place, node, error) &&
             qm__cluster_node(v->cluster, at.nodes[0], &from, error) &&
             qm__cluster_node(v->cluster, node, &to, error);
    qm__placement_clear_look(&at);
    if (!ok)
        return false;
    v->job.source = from.id;
    v->job.target = to.id;
    g_strlcpy(v->job.source_name, from.name, sizeof v->job.source_name);
    g_strlcpy(v->job.target_name, to.name, sizeof v->job.target_name);
    return true;
}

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
    g_strlcpy(v->job.resource, v->target->resource, sizeof v->job.resource);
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

static uint32_t
number(const char *text, uint32_t otherwise)
{
    gint64 value;

    if (text == NULL ||
        !g_ascii_string_to_signed(text, 10, 1, INT32_MAX, &value, NULL))
        return otherwise;
    return (uint32_t) value;
}

/* By the request's mode, else the resource's. */
static bool
may_be_live(const mover *v, const qm_resource *r)
{
    return g_strcmp0(v->request->mode != NULL ? v->request->mode : r->mode,
                     "quick") != 0;
}

/* A source of the first release writes unencrypted unless it is sent the
 * secret. */
static void
set_offer_params(const qm_resource *r, qm_offer_params *to)
{
    qm__offer_tell(to, r->vault, r->hypervisor, r->image_secret,
                   r->network_map);
    to->downtime_limit_ms = number(r->downtime_limit, DOWNTIME_MS);
    to->reconnect_limit_s = number(r->reconnect_limit, RECONNECT_S);
    to->allow_unfenced = g_strcmp0(r->allow_unfenced, "true") == 0;
}

/* @ret_wanted: false: it is not to be moved live. */
static bool
make_offer(const mover *v, qm_offer *offer, bool *ret_wanted, GError **error)
{
    g_autoptr(GPtrArray) resources = NULL;

    *ret_wanted = false;
    if (!qm__cluster_resources(v->job.source_name, qm__deadline_in(CALL),
                               &resources, error))
        return false;
    for (guint i = 0; i < resources->len; i++) {
        const qm_resource *r = resources->pdata[i];

        if (strcmp(r->id, v->target->resource) != 0)
            continue;
        *ret_wanted = may_be_live(v, r);
        set_offer_params(r, &offer->params);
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
    g_set_error(error, QM_ERROR, QM_ERROR_TIMEOUT,
                "%s has not arrived%s; see quickmig jobs", v->job.name,
                !qm__op_abandoned(v->ctx) ? " in time" : " yet");
    return false;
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
        if (!qm__passed(poll_at))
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
        qm__arrival_clear(&at);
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

/* The VM has ended up somewhere else. */
static bool
fail_unmoved(const mover *v, const char *node, GError **error)
{
    const qm_migration *m = qm__migrations_of(v->moves, v->job.uuid);

    if (node == NULL)
        return qm__refuse(error, "%s does not run any more: quickmig status %s",
                          v->job.name, v->target->resource);
    if (m != NULL && m->has_source && m->source.text[0] != '\0')
        return qm__refuse(error, "%s runs on %s: %s", v->job.name, node,
                          m->source.text);
    if (v->cancelled != NULL)
        return qm__refuse(error,
                          "%s runs on %s: the move is cancelled: quickmig "
                          "move %s",
                          v->job.name, node, v->cancelled);
    return qm__refuse(error,
                      "%s runs on %s: Pacemaker did not move it; see its "
                      "constraints and scores (crm_simulate -sL)",
                      v->job.name, node);
}

static bool
migrate(mover *v, qm_move_result *ret, GError **error)
{
    g_autofree char *node = NULL;
    const qm_migration *last;
    bool moved;

    if (!precopy(v, error))
        return false;
    if (qm__op_cancelled(v->ctx)) {
        cancel(v, "was interrupted");
    } else if (qm__passed(v->deadline)) {
        cancel(v, TOO_LONG);
    } else {
        v->constrained = true;
        if (!qm__placement_is_tied(v->target->resource, qm__deadline_in(CALL),
                                   &v->tied, error) ||
            !set_mode(v, error) ||
            !qm__placement_move(v->target->resource, v->job.target_name,
                                qm__deadline_in(CALL), error)) {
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
    const char *resource = v->target->resource;
    g_autofree char *best = NULL;

    *ret_node = g_strdup(v->request->node);
    if (*ret_node != NULL || resource == NULL)
        return true;
    if (!qm__next_node(v->ctx, resource, &best, error))
        return false;
    if (best == NULL)
        return qm__refuse(error, "no other node can run %s: see quickmig hosts",
                          v->request->vm);
    notify(v, "%s goes to %s, which has the most free capacity", v->request->vm,
           best);
    *ret_node = g_steal_pointer(&best);
    return true;
}

bool
qm__op_move(const qm_op_context *ctx, const qm_move_request *request,
            qm_move_result *ret, GError **error)
{
    g_autoptr(qm_op_entry) entry = qm__op_register("move", request->vm);
    g_autoptr(qm_vm_ref) target = NULL;
    g_autoptr(qm_cluster) cluster = NULL;
    g_autoptr(GArray) moves = qm__migrations_new();
    g_autoptr(qm_peer) peer = NULL;
    mover v = {.ctx = ctx, .request = request, .moves = moves};
    g_autoptr(GPtrArray) carriers = NULL;
    g_autofree char *node = NULL;
    bool ok;

    v.began = qm__now();
    v.deadline = INT64_MAX; /* until the memory size is known */
    if (!qm__vm_ref_find(ctx, request->vm, &target, error) ||
        !qm__cluster_open(qm__op_deadline(ctx), &cluster, error) ||
        !qm__peer_open(false, qm__op_deadline(ctx), &peer, error))
        return false;
    v.target = target;
    v.cluster = cluster;
    v.peer = peer;
    if (!choose(&v, &node, error) || !check(&v, node, error))
        return false;
    if (strcmp(v.job.source_name, v.job.target_name) == 0) {
        *ret = (qm_move_result){.outcome = QM_MOVE_UNNEEDED,
                                .vm = g_strdup(request->vm),
                                .node = g_steal_pointer(&node)};
        return true;
    }
    if (!qm__storage_resources_of(ctx, target->resource, &carriers, error))
        return false;
    if (carriers->len > 0)
        return qm__move_with_storage(ctx, request, target, &v.job, carriers,
                                     ret, error);
    if ((request->confirm != NULL &&
         !request->confirm(request->opaque, node, error)) ||
        !identify(&v, error))
        return false;
    qm__op_begin_changes(ctx);
    ok = migrate(&v, ret, error);
    if (!ok || !v.constrained ||
        !qm__move_keeps_constraint(ctx, request, target->resource, v.job.name,
                                   v.job.target_name))
        remove_constraint(&v);
    clear_mode(&v);
    return ok;
}

void
qm__move_result_clear(qm_move_result *result)
{
    g_clear_pointer(&result->vm, g_free);
    g_clear_pointer(&result->node, g_free);
}
