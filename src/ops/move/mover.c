/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Pre-copies one guest's memory, and follows its migration.  Pacemaker and the
 * agent do the work.
 */
#include "config.h"
#include <string.h>
#include "arrival.h"
#include "base/timeouts.h"
#include "move-constraints.h"
#include "move-guard.h"
#include "mover.h"
#include "pacemaker/rest.h"
#include "ops/cluster/cluster-retry.h"
#include "ops/diagnose/explain.h"

#define ANSWER       (10 * QM_S) /* for the source's daemon to begin */
#define SILENCE      (15 * QM_S) /* of a source that reports every second */
#define CALL         (20 * QM_S)
#define LEAD_MS      1500 /* for a wave to reach the agent */
#define AFTER_CANCEL (30 * QM_S)
#define BEGIN        (20 * QM_S) /* for Pacemaker to act */
#define WITHDRAWN    (5 * QM_S)  /* the same, once the constraint is removed */
#define IDLE         (60 * QM_S) /* for all that Pacemaker does */

#define NOT_WANTED "was overruled: the VM was unmanaged or banned meanwhile"
#define BY_REQUEST "was stopped by quickmig cancel"
#define TOO_LONG   "took longer than its --timeout"

void
qm__mover_notify(const qm_mover *v, const char *format, ...)
{
    g_autofree char *text = NULL;
    va_list args;

    va_start(args, format);
    text = g_strdup_vprintf(format, args);
    va_end(args);
    if (v->request->notice != NULL)
        v->request->notice(v->request->opaque, text);
}

qm_migration *
qm__mover_reports(const qm_mover *v)
{
    return qm__migrations_of(v->moves, v->job.uuid);
}

/* Otherwise the next migration would appear to have ended. */
static void
forget_reports(qm_mover *v)
{
    const qm_migration *m = qm__mover_reports(v);

    if (m != NULL)
        g_array_remove_index_fast(
            v->moves, (guint) (m - &g_array_index(v->moves, qm_migration, 0)));
}

static void
report_progress(qm_mover *v)
{
    const qm_migration *m = qm__mover_reports(v);
    g_autofree char *cause = NULL;

    if (m == NULL)
        return;
    cause = qm__stall_watch_check(&v->stall, v->ctx, v->target, m);
    if (cause != NULL)
        qm__mover_notify(v, "the migration of %s is waiting: %s", v->job.name,
                         cause);
    if (v->request->progress != NULL)
        v->request->progress(v->request->opaque, m);
}

/* A source that is killed does not report its end. */
static bool
is_silent(const qm_migration *m)
{
    return m != NULL && m->has_source && !qm__phase_ended(m->source.phase) &&
           qm__passed(m->source_updated + SILENCE);
}

/* --- pre-copy ------------------------------------------------------------ */

/* By the request's mode, else the resource's.  libvirt cannot hold a direct
 * migration back until Pacemaker asks for it. */
static bool
may_precopy(const qm_mover *v, const qm_resource *r)
{
    qm_params params = *r->params;

    (void) qm__mode_parse(v->request->mode, &params.mode); /* if it has one */
    return params.mode != QM_MODE_QUICK &&
           qm__params_transport(&params)->can_precopy;
}

/* @ret_wanted: false: it is not pre-copied. */
static bool
make_offer(const qm_mover *v, qm_offer *offer, bool *ret_wanted, GError **error)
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
    }
    offer->timeout_ms = (uint32_t) (qm__remaining(v->deadline) / QM_MS);
    return true;
}

bool
qm__mover_begin(qm_mover *v, GError **error)
{
    qm_message m = {.kind = QM_MESSAGE_PRECOPY, .job = v->job};
    bool overlaps = qm__peer_has_daemon(v->peer, v->job.source) &&
                    (v->effects == NULL ||
                     qm__effects_migrate(v->effects, v->job.resource));
    bool wanted = overlaps && !v->request->no_precopy;

    forget_reports(v);
    if (overlaps && !qm__peer_has_daemon(v->peer, v->job.target))
        qm__mover_notify(
            v,
            "quickmigd does not run on %s: %s will be paused until it is "
            "restored there",
            v->job.target_name, v->job.name);
    if (wanted && !make_offer(v, &m.offer, &wanted, error))
        return false;
    if (wanted)
        qm__peer_send(v->peer, &m);
    v->stage = wanted ? QM_STAGE_PRECOPY : QM_STAGE_READY;
    v->begin_by = qm__deadline_in(ANSWER);
    v->ready_at = qm__now();
    return true;
}

/* A long pre-copy goes to Pacemaker just before its end, so that it need not
 * wait there. */
static bool
ends_soon(const qm_job *source)
{
    uint64_t lead = source->rate / 1000 * LEAD_MS;

    return source->phase == QM_PHASE_COPY && source->bytes > lead &&
           source->total < source->bytes + lead;
}

static bool
is_precopy_over(const qm_mover *v)
{
    const qm_migration *m = qm__mover_reports(v);

    if (m == NULL || !m->has_source)
        return qm__passed(v->begin_by);
    return m->source.phase == QM_PHASE_WAIT || ends_soon(&m->source) ||
           is_silent(m) || m->source.phase >= QM_PHASE_COMMITTED;
}

/* If it has failed, a plain migration follows. */
static bool
check_precopy(qm_mover *v, GError **error)
{
    const qm_migration *m = qm__mover_reports(v);

    if (v->stage == QM_STAGE_PRECOPY && is_precopy_over(v)) {
        v->stage = QM_STAGE_READY;
        v->ready_at = qm__now();
        v->precopied =
            m != NULL && m->has_source && !qm__phase_ended(m->source.phase);
    }
    if (m != NULL && m->source.phase == QM_PHASE_CANCELLED)
        return qm__refuse(error, "%s stays on %s: %s", v->job.name,
                          v->job.source_name, m->source.text);
    if (m != NULL && m->source.phase == QM_PHASE_FAILED) {
        qm__mover_notify(v, "the memory was not pre-copied: %s",
                         m->source.text);
        forget_reports(v);
    }
    return true;
}

/* --- the migration ------------------------------------------------------- */

static void
remove_constraint(qm_mover *v)
{
    g_autoptr(GPtrArray) own = g_ptr_array_new();

    g_ptr_array_add(own, v->job.resource);
    if (v->constrained)
        qm__moves_withdraw(v->ctx, own, v->job.target_name);
    v->constrained = false;
}

static void
send_cancel_message(const qm_mover *v)
{
    qm_message m = {.kind = QM_MESSAGE_CANCEL, .job = v->job};

    g_snprintf(m.job.text, sizeof m.job.text, "quickmig move %s", v->cancelled);
    qm__peer_send(v->peer, &m);
}

void
qm__mover_cancel(qm_mover *v, const char *why)
{
    v->stage = QM_STAGE_FOLLOWED;
    v->cancelled = why;
    v->deadline = qm__deadline_in(AFTER_CANCEL);
    qm__mover_notify(v, "cancelling");
    send_cancel_message(v);
    /* Without the constraint Pacemaker does not begin it; if it just has, a
     * report will arrive. */
    if (qm__mover_reports(v) == NULL)
        remove_constraint(v);
    v->begin_by = qm__deadline_in(WITHDRAWN);
}

/* Cancels on request or at the deadline.  Fails if the cancellation times out,
 * too, or is abandoned. */
static bool
check_cancel(qm_mover *v, GError **error)
{
    const qm_migration *m = qm__mover_reports(v);

    if (v->cancelled == NULL && qm__op_cancelled(v->ctx))
        qm__mover_cancel(v, "was interrupted");
    else if (v->cancelled == NULL && v->stage != QM_STAGE_PRECOPY &&
             m != NULL && m->cancelling && m->has_source &&
             (m->source.phase < QM_PHASE_COMMITTED ||
              m->source.phase == QM_PHASE_CANCELLED))
        qm__mover_cancel(v, BY_REQUEST);
    else if (v->cancelled == NULL && qm__passed(v->deadline))
        qm__mover_cancel(v, TOO_LONG);
    if (!qm__op_abandoned(v->ctx) && !qm__passed(v->deadline))
        return true;
    return qm__fail(error, QM_ERROR_TIMEOUT,
                    "%s has not arrived%s; see quickmig jobs", v->job.name,
                    !qm__op_abandoned(v->ctx) ? " in time" : " yet");
}

static bool
is_done(const qm_migration *m)
{
    return m != NULL && m->has_target && m->target.phase == QM_PHASE_DONE;
}

bool
qm__mover_has_news(const qm_mover *v)
{
    return v->stage == QM_STAGE_PRECOPY
               ? is_precopy_over(v)
               : v->stage == QM_STAGE_FOLLOWED && !v->done &&
                     is_done(qm__mover_reports(v));
}

bool
qm__mover_step(qm_mover *v, GError **error)
{
    const qm_migration *m = qm__mover_reports(v);

    if (v->stage != QM_STAGE_FOLLOWED) {
        /* First, because a declined pre-copy is not a failed migration. */
        if (!check_precopy(v, error))
            return false;
        report_progress(v);
        return check_cancel(v, error);
    }
    report_progress(v);
    if (m != NULL && m->has_source && !qm__phase_ended(m->source.phase))
        v->begin_by = qm__deadline_in(BEGIN);
    v->done = is_done(m);
    return check_cancel(v, error);
}

bool
qm__mover_hand_over(qm_mover *v, GError **error)
{
    v->constrained = true;
    v->check_at = qm__deadline_in(WITHDRAWN);
    v->begin_by = qm__deadline_in(BEGIN);
    v->mode_set = v->request->mode != NULL && v->stage != QM_STAGE_BLIND;
    return !v->mode_set ||
           qm__cluster_set_mode(v->target->resource, v->job.source_name,
                                v->request->mode, qm__deadline_in(CALL), error);
}

/* --- its end ------------------------------------------------------------- */

/* Without the constraint, colocated resources would pull the VM back. */
static void
leave_constraint(qm_mover *v)
{
    qm__op_warn(v->ctx,
                "resources colocated with %s are still moving: when they have "
                "arrived, run crm_resource --clear --resource %s",
                v->job.name, v->target->resource);
    v->constrained = false;
}

/* Pacemaker knows nothing of a pre-copy.  If it has the constraint, it may be
 * about to start the migration that was just cancelled. */
static bool
may_start_over(qm_mover *v, const qm_migration *m)
{
    if (v->cancelled == NULL || m == NULL || !m->has_source ||
        m->source.phase != QM_PHASE_CANCELLED)
        return false;
    if (v->constrained) {
        remove_constraint(v);
        v->watch_until = qm__deadline_in(WITHDRAWN);
    }
    return !qm__passed(v->watch_until) &&
           qm__dc_state(qm__deadline_in(CALL)) != QM_DC_IDLE;
}

/* Has the move ended?  A VM on the destination may be pulled back by resources
 * that are still moving; one elsewhere may still be migrating. */
static bool
has_ended(qm_mover *v, const qm_migration *m, const qm_arrival *at)
{
    bool there = g_strcmp0(at->node, v->job.target_name) == 0;
    bool waited = v->idle || qm__passed(v->begin_by);

    if (may_start_over(v, m))
        return false;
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
fail_unmoved(const qm_mover *v, const char *node, GError **error)
{
    const qm_job *failure = failure_of(qm__mover_reports(v));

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

/* Pacemaker is idle, although the migration has not reported its end.  It may
 * still wait for Pacemaker, or have died.  If the VM is on its destination, the
 * last reports just have not been read yet. */
static void
check_abandoned(qm_mover *v, const qm_migration *m, const qm_arrival *at)
{
    bool waits = v->cancelled == NULL && m != NULL && m->has_source &&
                 m->source.phase <= QM_PHASE_WAIT &&
                 g_strcmp0(at->node, v->job.target_name) != 0;

    if ((!waits && !is_silent(m)) || !qm__passed(v->check_at))
        return;
    v->check_at = qm__deadline_in(WITHDRAWN);
    if (qm__dc_state(qm__deadline_in(CALL)) != QM_DC_IDLE)
        return;
    v->idle = at->nowhere || is_silent(m);
    if (is_silent(m))
        forget_reports(v);
    else if (!at->nowhere)
        qm__mover_cancel(v, NOT_WANTED);
}

bool
qm__mover_poll(qm_mover *v, GError **error)
{
    const qm_migration *m = qm__mover_reports(v);
    qm_arrival at;
    bool moved;

    if (v->cancelled != NULL)
        send_cancel_message(v); /* the source may have begun since */
    if (!qm__arrival_poll(v->ctx, v->target, &at, error))
        return false;
    if (!has_ended(v, m, &at)) {
        check_abandoned(v, m, &at);
        g_free(at.node);
        return true;
    }
    if (v->request->progress != NULL)
        v->request->progress(v->request->opaque, NULL);
    moved = g_strcmp0(at.node, v->job.target_name) == 0;
    *v->result = (qm_move_result){.outcome = moved ? QM_MOVE_ARRIVED
                                                   : QM_MOVE_NOT_ARRIVED,
                                  .vm = g_strdup(v->job.name),
                                  .node = at.node,
                                  .total_us = qm__now() - v->began};
    if (m != NULL)
        v->result->last = *m;
    if (moved && m != NULL && m->source.qemu == QM_QEMU_STARVED)
        qm__op_warn(v->ctx, "%s: " QM_NO_OVERLAP ", so the downtime was longer",
                    v->job.name, v->job.target_name);
    return moved || fail_unmoved(v, at.node, error);
}

static void
clear_mode(const qm_mover *v)
{
    g_autoptr(GError) why = NULL;

    if (v->mode_set &&
        !qm__cluster_set_mode(v->target->resource, v->job.source_name, NULL,
                              qm__deadline_in(CALL), &why))
        qm__op_warn(v->ctx, "%s", why->message);
}

static void
check_memory(qm_mover *v)
{
    g_autoptr(GError) why = NULL;

    if (v->result->outcome < QM_MOVE_ARRIVED ||
        qm__boot_watch_check(&v->boots, v->ctx, &why))
        return;
    v->result->outcome = QM_MOVE_NOT_ARRIVED;
    if (v->error != NULL)
        qm__op_warn(v->ctx, "%s", why->message);
    else
        g_propagate_prefixed_error(&v->error, g_steal_pointer(&why), "on %s, ",
                                   v->result->node);
}

void
qm__mover_end(qm_mover *v)
{
    v->stage = QM_STAGE_ENDED;
    if (v->error != NULL)
        remove_constraint(v);
    clear_mode(v);
    check_memory(v);
    v->result->effects = g_steal_pointer(&v->effects);
    g_clear_pointer(&v->entry, qm__op_unregister);
    if (v->request->draining && qm__move_is_refused(v->result))
        qm__mover_notify(v, "%s cannot move on its own: it is left to standby",
                         v->job.name);
    else if (v->request->ended != NULL)
        v->request->ended(v->request->opaque, v->result, v->error);
}
