/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * An action that ends within seconds never queries Pacemaker.  A query stalls a
 * copy, so a slow one is repeated less often.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/daemon.h"
#include "base/fail.h"
#include "engine-private.h"
#include "give-way.h"
#include "job-record.h"
#include "pacemaker/failover.h"
#include "pacemaker/stalled-recovery.h"
#include "base/patience.h"

#define INTERVAL      (3 * QM_S)
#define INTERVAL_MAX  (8 * QM_S)
#define QUERY_TIME    (5 * QM_S)
#define LIBVIRT_TIME  (2 * QM_S) /* the watchdog asks again before it acts */
#define QUERY_SHARE   20         /* one part in so many of the action's time */
#define MEMBERS_EVERY (QM_S / 2) /* libquorum touches a megabyte of stack */
#define TIMES_MAX     3
#define GAVE_WAY      "gave-way" /* note: "GENERATION COUNT" */

/* What the action's own checks tell its watchdog. */
static _Atomic int64_t checked_at, clear_until;
static _Atomic bool makes_room;

/* Updates e->job.failover, if that is due.  An action that is @silent is not
 * making room for the failed node's VMs, and also delays their starts. */
static void
query(qm_engine *e, bool silent)
{
    int64_t now = qm__now(), deadline = MIN(now + QUERY_TIME, e->t.fallback);

    if (now < MAX(e->job.next_query, e->began + INTERVAL))
        return;
    g_clear_error(&e->job.failover);
    e->job.makes_room = false;
    if (qm__cluster_no_failover(e->resource, deadline, &e->job.failover)) {
        if (silent)
            (void) qm__cluster_is_recovered(e->resource, deadline,
                                            &e->job.failover);
    } else if (!silent && qm__action_makes_room(e->resource, deadline)) {
        g_clear_error(&e->job.failover);
        e->job.makes_room = true;
    }
    e->job.next_query = qm__deadline_in(
        CLAMP((qm__now() - now) * QUERY_SHARE, INTERVAL, INTERVAL_MAX));
}

bool
qm__engine_no_failover(qm_engine *e, GError **error)
{
    query(e, false);
    checked_at = qm__now();
    makes_room = e->job.makes_room;
    clear_until =
        e->job.failover == NULL && !makes_room ? e->job.next_query : 0;
    return e->job.failover == NULL ||
           qm__fail(error, QM_ERROR_CANCELLED, "%s", e->job.failover->message);
}

bool
qm__engine_reaches_libvirt(const qm_engine *e, int64_t deadline)
{
    static const uint8_t none[QM_UUID_LEN];
    g_autoptr(qm_vm) vm = NULL;

    return qm__vm_open(e->params.hypervisor, none, deadline, &vm, NULL);
}

/* A copy goes on while libvirt hangs, but cannot end, and so makes no room. */
bool
qm__watchdog_no_failover(qm_engine *e, GError **error)
{
    if (!qm__passed(clear_until))
        return true;
    query(e, qm__passed(checked_at + INTERVAL) ||
                 (makes_room && !qm__engine_reaches_libvirt(
                                    e, qm__deadline_in(LIBVIRT_TIME))));
    return e->job.failover == NULL ||
           qm__fail(error, (qm_error_code) e->job.failover->code, "%s",
                    e->job.failover->message);
}

bool
qm__engine_delays_fencing(qm_engine *e)
{
    return !qm__engine_no_failover(e, NULL) &&
           e->job.failover->code == QM_ERROR_LOST;
}

static bool
is_repeated(qm_engine *e)
{
    e->job.postponed =
        e->job.postponed ||
        (qm__engine_is_repeatable(e) &&
         qm__may_give_way_again(qm__engine_uuid(e), e->record.generation));
    return e->job.postponed;
}

/* Arranges for the work to be finished later.  False: it cannot. */
static bool
yield(qm_engine *e, GError **why)
{
    switch (qm__job_row(e->job.kind)->yield) {
    case QM_YIELD_NEVER:
        break;
    case QM_YIELD_RETRY:
        return qm__daemon_will_run();
    case QM_YIELD_BACKGROUND:
        e->job.late = true; /* the agent does the rest; an image stays valid */
        return true;
    case QM_YIELD_POSTPONE:
        return e->job.postpone(e, why);
    case QM_YIELD_REPEAT:
        return is_repeated(e);
    case QM_YIELD_CANCEL:
        return true; /* migrate_to then decides for itself */
    }
    return false;
}

static bool
may_delay_failover(qm_engine *e, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (qm__job_row(e->job.kind)->yield == QM_YIELD_NEVER ||
        e->job.must_finish || qm__engine_no_failover(e, &why))
        return true;
    /* A migration is not repeated after a node has left. */
    if (e->migration.is_source && !qm__cluster_still_whole(e->cluster, error))
        return false;
    if (yield(e, &why))
        return qm__fail(error, QM_ERROR_CANCELLED, "%s", why->message);
    e->job.must_finish = true;
    return true;
}

/* A query of Pacemaker must not lengthen a short downtime. */
static bool
may_migrate(qm_engine *e, GError **error)
{
    qm_hints *hints = e->migration.hints;
    bool due = qm__passed(e->job.next_members);

    if (due)
        e->job.next_members = qm__deadline_in(MEMBERS_EVERY);
    return (hints == NULL || qm__hints_check(hints, error)) &&
           (!due || qm__cluster_still_whole(e->cluster, error)) &&
           ((e->paused_at != 0 && !qm__passed(e->paused_at + INTERVAL)) ||
            may_delay_failover(e, error));
}

bool
qm__job_may_continue(void *engine, GError **error)
{
    qm_engine *e = engine;

    qm__job_heartbeat();
    return e->migration.is_source ? may_migrate(e, error)
                                  : may_delay_failover(e, error);
}

qm_waited
qm__job_wait(qm_engine *e, int64_t interval, int64_t deadline, GError **error)
{
    const qm_migration_state *m = &e->migration;
    struct pollfd p = {
        .fd = m->is_source && m->hints != NULL ? qm__hints_fd(m->hints) : -1,
        .events = POLLIN};

    if (qm__passed(deadline))
        return QM_WAIT_TIMEOUT;
    if (p.fd < 0)
        (void) qm__poll_again(interval, deadline);
    else
        (void) poll(&p, 1,
                    qm__remaining_ms(MIN(deadline, qm__deadline_in(interval))));
    return qm__job_may_continue(e, error) ? QM_WAIT_DONE : QM_WAIT_CANCELLED;
}

bool
qm__engine_is_repeatable(qm_engine *e)
{
    int64_t deadline = MIN(qm__deadline_in(QUERY_TIME), e->t.fallback);

    return e->scheduled && !qm__node_may_be_leaving(deadline);
}

bool
qm__may_give_way_again(const uint8_t *uuid, uint64_t generation)
{
    g_autofree char *prefix = g_strdup_printf("%" PRIu64 " ", generation);
    g_autofree char *before = qm__note_read(uuid, GAVE_WAY), *now = NULL;
    unsigned count = 1;

    if (before != NULL && g_str_has_prefix(before, prefix))
        count += (unsigned) g_ascii_strtoull(before + strlen(prefix), NULL, 10);
    now = g_strdup_printf("%s%u", prefix, count);
    (void) qm__note_write(uuid, GAVE_WAY, now, NULL); /* else once more */
    return count <= TIMES_MAX;
}

/* --- storage that does not answer ---------------------------------------- */

static struct {
    GMutex mutex; /* for what follows */
    const char *resource;
    int64_t next_query;
    bool answer;
} hung;

/* A node that has joined meanwhile runs no quickmigd until this action ends, so
 * it cannot offer a takeover.  That alone must cost no guest its memory, so a
 * node that is leaving keeps waiting, and counts on the new one instead. */
static bool
must_stop_waiting(int64_t silence)
{
    int64_t deadline = qm__deadline_in(QUERY_TIME);
    bool lasts = silence > QM_OUTAGE_PATIENCE;
    g_autoptr(GError) why = NULL;

    if (!qm__cluster_no_failover(hung.resource, deadline, &why))
        return (lasts && why->code == QM_ERROR_LOST) ||
               !qm__node_may_be_leaving(deadline);
    return lasts && qm__node_awaits_probes(deadline) &&
           !qm__node_may_be_leaving(deadline);
}

static bool
delays_failover(int64_t silence)
{
    g_autoptr(GMutexLocker) locker = g_mutex_locker_new(&hung.mutex);

    if (qm__passed(hung.next_query)) {
        hung.answer = must_stop_waiting(silence);
        hung.next_query = qm__deadline_in(INTERVAL);
    }
    return hung.answer;
}

static bool
delays_failover_and_is_retried(int64_t silence)
{
    return qm__daemon_will_run() && delays_failover(silence);
}

static bool
node_has_left(int64_t silence)
{
    return qm__node_left_lately();
}

static bool
outage_lasts(int64_t silence)
{
    return silence > QM_OUTAGE_PATIENCE;
}

static bool
always(int64_t silence)
{
    return true;
}

void
qm__job_enter(qm_engine *e, qm_job_kind kind)
{
    static const qm_impatience ends_if[] = {
        [QM_UNTIL_DEADLINE] = NULL,
        [QM_UNTIL_FAILOVER] = delays_failover,
        [QM_UNTIL_RETRY] = delays_failover_and_is_retried,
        [QM_UNTIL_NODE_LEFT] = node_has_left,
        [QM_UNTIL_OUTAGE] = outage_lasts,
        [QM_UNTIL_SILENCE] = always,
    };
    const qm_job_row *row = qm__job_row(kind);

    if (!e->scheduled && row->record == NULL)
        return;
    e->job.kind = kind;
    e->job.must_finish = false;
    if (kind == QM_JOB_PRECOPY_AWAITED) /* it usually ends sooner */
        e->job.next_query = qm__deadline_in(INTERVAL);
    g_mutex_lock(&hung.mutex);
    hung.resource = g_intern_string(e->resource);
    g_mutex_unlock(&hung.mutex);
    qm__patience_ends_if(ends_if[row->file_server], ends_if[row->target]);
}
