/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What the transports share on the source: whether the guest may run during the
 * copy, and how that copy is steered to its end.
 */
#include "config.h"
#include "base/cause.h"
#include "base/fail.h"
#include "speed-limit.h"
#include "transport.h"
#include "virt/vm-bound.h"

/* Time for copying, in quarters; then the guest is suspended. */
#define LIVE_SHARE 3
#define ONCE_SHARE 2 /* all of it may have to be copied again */

bool
qm__transport_may_run(qm_engine *e, char **ret_why, GError **error)
{
    return qm__vm_why_paused(e->vm, e->dom, qm__engine_call(e, e->t.end),
                             ret_why, error);
}

/* A stop has no choice, and mode=quick has made it. */
static bool
must_keep_limit(const qm_engine *e)
{
    return e->params.keep_downtime_limit && e->migration.transport != NULL &&
           e->params.mode != QM_MODE_QUICK;
}

static bool
exceeds_limit(const qm_engine *e, const char *why, GError **error)
{
    return qm__fail(error, QM_ERROR_CANCELLED,
                    "the downtime would exceed %u ms (%s), and "
                    "on_downtime_exceeded=cancel",
                    e->params.downtime_limit_ms, why);
}

bool
qm__transport_may_pause(qm_engine *e, const char *why, GError **error)
{
    bool suspended;

    return !must_keep_limit(e) || (qm__engine_see_pause(e, &suspended, error) &&
                                   (suspended || exceeds_limit(e, why, error)));
}

int64_t
qm__transport_patience(const qm_engine *e)
{
    return e->t.call / 2;
}

int64_t
qm__transport_ready_by(const qm_engine *e, int64_t deadline)
{
    int64_t limit = e->began + qm__transport_patience(e) / 8 * 7;

    return e->urgent ? MIN(limit, deadline) : deadline;
}

bool
qm__transport_not_ready(qm_engine *e, const char *what, GError **error)
{
    return qm__fail(
        error, QM_ERROR_CANCELLED,
        "%s is not ready: %s; see quickmig's log there, or raise the "
        "timeout of %s",
        qm__hints_job(e->migration.hints)->target_name, what,
        e->migration.precopy ? "quickmig move" : "migrate_to");
}

const qm_job *
qm__transport_follower(const qm_engine *e, int64_t *ret_age)
{
    const qm_job *target = e->migration.hints != NULL
                               ? qm__hints_other(e->migration.hints, ret_age)
                               : NULL;
    bool follows =
        target != NULL && qm__transport_kind(target->direct)->uses_image &&
        (target->phase == QM_PHASE_READY || target->phase == QM_PHASE_COPY);

    return follows ? target : NULL;
}

static qm_converge_limits
limits_of(const qm_engine *e, int64_t deadline)
{
    int64_t time = qm__remaining(deadline);
    bool once = e->save.copy == QM_COPY_ONCE;

    return (qm_converge_limits){
        .downtime_limit_ms = e->params.downtime_limit_ms,
        .first_ms = e->migration.transport != NULL
                        ? e->migration.transport->first_pause_ms
                        : 0,
        .until = deadline - time + time / 4 * (once ? ONCE_SHARE : LIVE_SHARE),
        .once = once,
        .max_throttle = e->params.max_throttle,
        .never_suspend = must_keep_limit(e),
    };
}

/* QEMU ends the copy by itself as soon as what is left fits into the allowed
 * pause; its default is longer than anybody wants to begin with.  A pre-copy
 * must not end before Pacemaker asks. */
bool
qm__transport_limit_pause(qm_engine *e, int64_t deadline, GError **error)
{
    qm_converge_limits limits = limits_of(e, deadline);

    return qm__vm_set_downtime(
        e->vm, e->migration.precopy ? 1 : qm__converge_first(&limits),
        qm__engine_call(e, deadline), error);
}

/* libvirt resets the speed for each save, but keeps that of a direct migration
 * that has failed. */
bool
qm__transport_steer(qm_engine *e, bool held, uint64_t slow, int64_t deadline,
                    GError **error)
{
    qm_converge_limits limits = limits_of(e, deadline);
    uint64_t speed;

    limits.max_speed = qm__speed_limit_begin(e, limits.until);
    speed = qm__speed_min(slow, limits.max_speed);
    if (speed != 0 &&
        !qm__vm_set_speed(e->vm, speed, qm__engine_call(e, deadline), error))
        return false;
    if (speed == 0 && e->migration.link != NULL) /* it may have ended already */
        (void) qm__vm_set_speed(e->vm, 0, qm__engine_call(e, deadline), NULL);
    return qm__live_start(e->params.hypervisor, qm__engine_uuid(e), &limits,
                          held, qm__engine_call(e, deadline), &e->save.live,
                          error);
}

bool
qm__transport_look(qm_engine *e, unsigned *changes, qm_live_view *ret_view,
                   GError **error)
{
    qm_job *job =
        e->migration.hints != NULL ? qm__hints_job(e->migration.hints) : NULL;
    qm_live_view view;

    qm__speed_limit_update(e, limits_of(e, e->t.work).until);
    qm__live_look(e->save.live, &view);
    for (; *changes < view.changes; ++*changes)
        if (view.changes - *changes <= QM_LIVE_TEXTS)
            qm__engine_report(e, "live", "%s",
                              view.texts[*changes % QM_LIVE_TEXTS]);
    if (view.given_up != NULL)
        return exceeds_limit(e, view.given_up, error);
    if (view.suspended_at != 0 && e->paused_at == 0) {
        e->paused_at = view.suspended_at;
        if (job != NULL)
            job->phase = QM_PHASE_PAUSED;
    }
    if (job != NULL) {
        job->dirty_rate = view.progress.dirty_rate;
        job->expected_pause_ms = view.expected_pause_ms;
        job->throttle = view.throttle;
    }
    *ret_view = view;
    return true;
}

char *
qm__transport_cause(const qm_engine *e, const char *text)
{
    const char *limited = e->save.limit.until != 0 ? "; bandwidth limited" : "";
    qm_live_view view = {0};

    if (e->save.live != NULL)
        qm__live_look(e->save.live, &view);
    return view.throttle > 0
               ? g_strdup_printf("%s%s%s%u %%", text, limited,
                                 QM_CAUSE_THROTTLED, view.throttle)
               : g_strconcat(text, limited, NULL);
}
