/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The gate itself: the session's life, and what happens when it is lost or
 * taken away.
 *
 * Fail-stop: once the LUN was taken by another nexus nothing more is sent,
 * nothing more is answered, and the QEMU at the other end is killed.  A
 * session that is merely lost is replaced by a new one, which acquires the
 * LUN again under the same rules as at first; until then requests wait.
 */
#include "config.h"
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/crash.h"
#include "gate.h"
#include "base/log.h"
#include "base/timeouts.h"

#define ATTEMPT_LIMIT (30 * QM_S) /* one login and acquire */
#define LOCK_LIMIT    (3 * QM_S)  /* another gate that is about to end */
#define PART_LIMIT    (5 * QM_S)  /* for what was sent before it was fenced */
#define RETRY_MIN     (20 * QM_MS)
#define RETRY_MAX     (1 * QM_S)
#define STEADY        (1 * QM_S) /* a session that has lasted */

/* --- states -------------------------------------------------------------- */

static void
set_state(gate *g, qm_gate_state next, const char *why)
{
    g_autofree char *text = NULL;

    if (next == g->state)
        return;
    text = g_strdup_printf("disk %s: %s -> %s: %s", g->settings->disk,
                           qm__gate_state_name(g->state),
                           qm__gate_state_name(next), why);
    if (next == QM_GATE_FENCED)
        qm__log(gate_is_drained(g) ? QM_LOG_NOTICE : QM_LOG_ERROR, "%s", text);
    else if (next == QM_GATE_RECONNECTING || g->state == QM_GATE_RECONNECTING)
        chatter_say(g->chatter, CHATTER_SESSION, QM_LOG_NOTICE, "%s", text);
    else
        qm__notice("%s", text);
    g->state = next;
    QM_CRASH_POINT_OF("gate", qm__gate_state_name(next));
}

bool
gate_event_happened(gate *g, gate_event event, const char *why)
{
    gate_step step = gate_step_for(g->state, event);

    switch (step.verdict) {
    case GATE_GO:
        set_state(g, step.next, why);
        return true;
    case GATE_AFTER:
        set_state(g, g->after, why);
        return true;
    case GATE_LATER:
        g->after = step.next;
        return true;
    case GATE_STAY:
        return true;
    case GATE_REFUSE:
        return false;
    case GATE_BUG:
        break;
    }
    qm__error("disk %s: bug: \"%s\" in state %s", g->settings->disk,
              gate_event_name(event), qm__gate_state_name(g->state));
    return false;
}

/* --- fencing ------------------------------------------------------------- */

static void
keep_loss(gate *g)
{
    const qm_scsi_status loss = qm__lun_loss(g->lun);

    if (loss.result != QM_SCSI_GOOD)
        g->loss = loss;
}

/* What is in flight comes back as lost before. */
static void
drop_session(gate *g)
{
    if (g->lun != NULL) {
        keep_loss(g);
        qm__lun_fail(g->lun);
    }
    qm__lun_drop(g->lun);
    g->lun = NULL;
    g->lost = false;
    g->doubt = g->polling = g->asking = false;
    g->flushing = g->outdated = false;
}

/* g->lost says nothing here: what is answered now ends as lost. */
void
gate_part(gate *g)
{
    if (g->lun != NULL && !qm__passed(g->part_by) && qm__lun_part(g->lun))
        return;
    drop_session(g);
    g_clear_pointer(&g->lun_lock, qm__lun_unlock);
}

void
gate_fence(gate *g)
{
    g_autofree char *why = g_steal_pointer(&g->fence_reason);
    g_autoptr(GError) error = NULL;

    clients_kill(g);
    gate_set_reason(g, why);
    if (gate_is_drained(g))
        qm__notice("VM \"%s\" has left node %s: disk %s (%s): %s; all that was "
                   "written here is on it",
                   g->settings->vm_name, g_get_host_name(), g->settings->disk,
                   g->settings->url.text, why);
    else
        qm__error("VM \"%s\" on node %s lost disk %s (%s) permanently: %s; "
                  "nothing more is written from here",
                  g->settings->vm_name, g_get_host_name(), g->settings->disk,
                  g->settings->url.text, why);
    (void) gate_event_happened(g, GATE_EVENT_FENCE, why); /* never refused */
    g->part_by = qm__deadline_in(PART_LIMIT);
    gate_part(g);
    g->retry_at = 0; /* nothing is tried any more: nothing to wake up for */
    g_set_error(&error, QM_ERROR, QM_ERROR_CONFLICT, "the gate is fenced: %s",
                why);
    gate_tell(g, GATE_ACQUIRE_ENDED, error);
    gate_tell(g, GATE_DRAIN_ENDED, error);
}

/* --- the session --------------------------------------------------------- */

static int64_t
pause_after(unsigned failures)
{
    int64_t limit = RETRY_MIN << MIN(failures, 6u);

    limit = MIN(limit, RETRY_MAX);
    return g_random_int_range((gint32) (limit / 2), (gint32) limit);
}

static void
retry_later(gate *g)
{
    g->failures++;
    g->retry_at = qm__deadline_in(pause_after(g->failures));
}

static bool
is_passing(const GError *error)
{
    return g_error_matches(error, QM_ERROR, QM_ERROR_CONFLICT) ||
           g_error_matches(error, QM_ERROR, QM_ERROR_LOST) ||
           g_error_matches(error, QM_ERROR, QM_ERROR_TIMEOUT);
}

static void
acquire_failed(gate *g, const GError *error)
{
    if (is_passing(error) && !qm__passed(g->give_up_at)) {
        gate_note_trouble(g, "trying again to reserve it", error);
        retry_later(g);
        return;
    }
    gate_set_reason(g, error->message);
    (void) gate_event_happened(g, GATE_EVENT_NOT_ACQUIRED, error->message);
    g->generation = 0;
    gate_tell(g, GATE_ACQUIRE_ENDED, error);
}

static void
reconnect_failed(gate *g, const GError *error)
{
    /* The last attempt was cut short by the limit: an earlier one tells. */
    bool cut = g_error_matches(error, QM_ERROR, QM_ERROR_TIMEOUT);
    g_autofree char *why = NULL;

    if (g_error_matches(error, QM_ERROR, QM_ERROR_REFUSED) ||
        g_error_matches(error, QM_ERROR, QM_ERROR_FOREIGN)) {
        gate_must_fence(g, error->message);
    } else if (qm__passed(g->give_up_at)) {
        why = g_strdup_printf("not reserved again within %u s: %s", g->limit_s,
                              cut && g->reason != NULL ? g->reason
                                                       : error->message);
        gate_must_fence(g, why);
    } else {
        gate_note_trouble(g, "cannot be reserved again yet", error);
        retry_later(g);
    }
}

static void
job_failed(gate *g, const GError *error)
{
    switch (g->state) {
    case QM_GATE_ACQUIRING:
        acquire_failed(g, error);
        break;
    case QM_GATE_RECONNECTING:
        reconnect_failed(g, error);
        break;
    case QM_GATE_FENCED:
        break;
    default:
        gate_note_trouble(g, "cannot log in", error);
        retry_later(g);
        break;
    }
}

static void
take_session(gate *g, const session_result *result)
{
    g->lun = result->lun;
    g->info = *qm__lun_info(g->lun);
    paths_set(g, qm__lun_ways(g->lun));
    if (g->export.size > 0) /* to whom connects from now on */
        g->export.size = MAX(g->export.size, g->info.size);
    g->export.keeps = g->info.cached || g->info.digests;
    if (g->loss.result != QM_SCSI_GOOD)
        qm__lun_set_loss(g->lun, &g->loss);
    g->loss = (qm_scsi_status){.result = QM_SCSI_GOOD};
    g->lost = false;
    g->begun = qm__now();
    g->failures = 0;
    g->retry_at = 0;
    g_clear_pointer(&g->reason, g_free);
}

static void
acquired(gate *g, const session_result *result)
{
    bool again = g->state == QM_GATE_RECONNECTING;

    g->key = result->key;
    g->unfenced = result->unfenced;
    if (g->unfenced)
        chatter_say(g->chatter, CHATTER_SESSION, QM_LOG_WARNING,
                    "disk %s: UNFENCED: its target has no reservations, and "
                    "allow_unfenced is set: only cluster fencing blocks a "
                    "previous owner's writes",
                    g->settings->disk);
    g->counters.reconnects += again;
    if (again)
        unflushed_repeat(g);
    else
        unflushed_forget(g);
    (void) gate_event_happened(g, GATE_EVENT_ACQUIRED,
                               again ? "reserved again" : "taken");
    gate_tell(g, GATE_ACQUIRE_ENDED, NULL);
}

static void
job_ended(void *opaque, uint32_t events)
{
    gate *g = opaque;
    g_autoptr(GError) error = NULL;
    session_result result;
    uint64_t count;

    if (read(g->job_done, &count, sizeof count) < 0)
        return; /* woken for nothing */
    session_finish(g->job, &result);
    g->job = NULL;
    error = result.error;
    if (result.acquired && g->state == QM_GATE_ACQUIRING &&
        !gate_may_write(g, result.lun, &error))
        g_clear_pointer(&result.lun, qm__lun_drop);
    if (g->state == QM_GATE_FENCED) {
        qm__lun_drop(result.lun);
        return;
    }
    if (error != NULL) {
        job_failed(g, error);
        return;
    }
    take_session(g, &result);
    if (result.acquired)
        acquired(g, &result);
    queue_pump(g);
}

static void
start_job(gate *g, bool acquire)
{
    session_order order = {
        .acquire = acquire,
        .need_quorum = g->state == QM_GATE_RECONNECTING && g->anew == NULL,
        .generation = g->generation,
        .lun = g->lun,
        .isid = qm__lun_lock_isid(g->lun_lock),
        .expected = g->info,
        .deadline = qm__deadline_in(ATTEMPT_LIMIT),
    };

    if (acquire)
        order.deadline = MIN(order.deadline, g->give_up_at);
    g->anew = NULL;
    if (g->lun != NULL)
        keep_loss(g);
    else
        order.avoid = paths_failed(g);
    g->lun = NULL;
    g->job = session_start(g->settings, g->keeper, &order, g->job_done);
}

/* Starts what the state needs.  A session goes to the helper only when no
 * command is out on it. */
void
gate_drive_session(gate *g, int64_t now)
{
    if (g->job != NULL || now < g->retry_at || g->fence_reason != NULL)
        return;
    if (g->state == QM_GATE_STANDBY && g->lun == NULL)
        start_job(g, false);
    else if ((g->state == QM_GATE_ACQUIRING ||
              g->state == QM_GATE_RECONNECTING) &&
             g->n_in_flight == 0 && !g->polling && !g->flushing &&
             !g->paths.asking && !g->measuring && !unflushed_busy(g))
        start_job(g, true);
}

static void
take_anew(gate *g, const char *why)
{
    drop_session(g);
    g_clear_pointer(&g->reason, g_free); /* of before */
    g->retry_at = 0;
    g->key = 0;
    if (gate_state_owns(g->state)) {
        g->after = g->state;
        g->give_up_at = qm__deadline_in((int64_t) g->limit_s * QM_S);
    }
    if (g->state == QM_GATE_STANDBY)
        chatter_say(g->chatter, CHATTER_SESSION, QM_LOG_NOTICE,
                    "disk %s: %s, logging in again", g->settings->disk, why);
    (void) gate_event_happened(g, GATE_EVENT_LOST, why); /* never refused */
}

/* A target that ends each session over the same request must not be asked
 * without a pause. */
void
gate_session_lost(gate *g)
{
    bool soon = g->anew == NULL && qm__now() - g->begun < STEADY;

    if (g->anew == NULL)
        paths_lost(g);
    take_anew(g, g->anew != NULL ? g->anew
                                 : "the session with the target is lost");
    g->brief = soon ? g->brief + 1 : 0;
    if (g->brief > 1)
        g->retry_at = qm__deadline_in(pause_after(g->brief));
}

/* Whoever finds the LUN held with the old key later, knows that nothing was
 * written here since. */
void
gate_unseal(gate *g)
{
    g->sealed = false;
    g->anew = "the first write since it was sealed";
    take_anew(g, g->anew);
}

/* --- orders -------------------------------------------------------------- */

static bool
refuse(const gate *g, const char *what, GError **error)
{
    return qm__fail(
        error, QM_ERROR_REFUSED, "the gate cannot %s while it is %s%s%s", what,
        qm__gate_state_name(g->state), g->reason != NULL ? ": " : "",
        g->reason != NULL ? g->reason : "");
}

static bool
is_busy_for(const gate *g, uint64_t generation, GError **error)
{
    bool working =
        g->state == QM_GATE_ACQUIRING || g->state == QM_GATE_RECONNECTING;

    if (generation == g->generation)
        return false;
    if (working || (gate_state_owns(g->state) && clients_pid(g) != 0)) {
        g_set_error(error, QM_ERROR, QM_ERROR_BUSY,
                    "the gate is %s for generation %" PRIu64
                    " (client process %d), asked to acquire generation "
                    "%" PRIu64,
                    qm__gate_state_name(g->state), g->generation,
                    (int) clients_pid(g), generation);
        return true;
    }
    return false;
}

bool
gate_acquire(gate *g, uint64_t generation, bool hold, int64_t deadline,
             bool *ret_ended, GError **error)
{
    bool working =
        g->state == QM_GATE_ACQUIRING || g->state == QM_GATE_RECONNECTING;

    *ret_ended = g->settings->read_only;
    if (g->settings->read_only)
        return true; /* nothing to reserve */
    if (is_busy_for(g, generation, error))
        return false;
    if (generation == g->generation &&
        (g->state == QM_GATE_HOLDING || g->state == QM_GATE_OPEN)) {
        *ret_ended = true;
        return true;
    }
    if (!gate_event_happened(g, GATE_EVENT_ACQUIRE, "asked to reserve it"))
        return refuse(g, "acquire", error);
    if (!working) {
        if (g->key != 0) /* a new generation is a new login, with a new key */
            drop_session(g);
        g->key = 0;
        g->sealed = false;
        g->generation = generation;
        g->after = hold ? QM_GATE_HOLDING : QM_GATE_OPEN;
        g->give_up_at = deadline;
        g->retry_at = 0;
    }
    return true;
}

bool
gate_open(gate *g, GError **error)
{
    if (g->settings->read_only)
        return true;
    if (!gate_event_happened(g, GATE_EVENT_OPEN, "asked to open"))
        return refuse(g, "open", error);
    g->outdated = g->flushing;
    queue_pump(g);
    return true;
}

bool
gate_drain(gate *g, bool *ret_ended, GError **error)
{
    if (!gate_event_happened(g, GATE_EVENT_DRAIN, "asked to drain"))
        return refuse(g, "drain", error);
    *ret_ended = g->state == QM_GATE_STANDBY || g->state == QM_GATE_DRAINED;
    return true;
}

bool
gate_seal(gate *g, GError **error)
{
    if (!gate_state_owns(g->state) || g->key == 0)
        return refuse(g, "be sealed", error);
    if (!g->sealed && (g->n_writing > 0 || queue_wants_to_write(g)))
        return qm__fail(error, QM_ERROR_BUSY, "disk %s is being written",
                        g->settings->disk);
    g->sealed = true;
    return true;
}

void
gate_drain_ended(gate *g)
{
    g_autoptr(GError) error = NULL;
    bool ok = g->flushed == GATE_FLUSHED;

    g->flushed = GATE_FLUSH_NONE;

    if (g->state != QM_GATE_DRAINING)
        return; /* opened meanwhile */
    if (!ok)
        g_set_error(&error, QM_ERROR, QM_ERROR_IO,
                    "disk %s: the target cannot flush its cache",
                    g->settings->disk);
    (void) gate_event_happened(
        g, ok ? GATE_EVENT_DRAINED : GATE_EVENT_NOT_DRAINED,
        ok ? "everything is written" : "the flush failed");
    gate_tell(g, GATE_DRAIN_ENDED, error);
    queue_pump(g);
}

/* --- life ---------------------------------------------------------------- */

gate *
gate_new(const gate_settings *settings, loop *l, keeper *k)
{
    gate *g = g_new0(gate, 1);

    g->settings = settings;
    g->limit_s = settings->reconnect_limit_s;
    g->loop = l;
    g->keeper = k;
    g->state = QM_GATE_STANDBY;
    g->after = QM_GATE_STANDBY;
    g->pool = request_pool_new();
    g->clients = g_ptr_array_new();
    g->processes = g_ptr_array_new();
    g->flight = -1;
    queue_init(g);
    unflushed_init(&g->unflushed);
    g->job_done = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (g->job_done < 0)
        g_error("eventfd: %s", g_strerror(errno));
    g->job_source = loop_add(l, g->job_done, EPOLLIN, job_ended, g);
    return g;
}

bool
gate_first_login(gate *g, int64_t deadline, GError **error)
{
    session_order order = {.deadline = deadline};
    session_result result;
    uint64_t count;

    if (!g->settings->read_only &&
        !qm__lun_lock(&g->settings->url,
                      MIN(deadline, qm__deadline_in(LOCK_LIMIT)), &g->lun_lock,
                      error))
        return false;
    order.isid = qm__lun_lock_isid(g->lun_lock);
    session_finish(session_start(g->settings, g->keeper, &order, g->job_done),
                   &result);
    (void) !read(g->job_done, &count, sizeof count); /* known already */
    if (result.error != NULL)
        return qm__propagate(error, &result.error);
    take_session(g, &result);
    if (!gate_may_write(g, g->lun, error))
        return false;
    g->export = (nbd_export){
        .size = g->info.size,
        .block_size = g->info.block_size,
        .preferred = g->info.best_size,
        .physical = g->info.physical,
        .read_only = g->settings->read_only,
        .trim = g->info.thin.unmap,
        .fast_zero = g->info.thin.zero,
        .keeps = g->info.cached || g->info.digests,
    };
    return true;
}

/* Politely: nothing is in flight when a gate is told to quit. */
void
gate_free(gate *g)
{
    if (g->job != NULL) {
        session_result result;

        session_finish(g->job, &result);
        qm__lun_drop(result.lun);
        g_clear_error(&result.error);
    }
    if (g->n_in_flight > 0)
        drop_session(g);
    else
        qm__lun_close(g->lun);
    qm__lun_unlock(g->lun_lock);
    unflushed_forget(g);
    clients_free(g);
    loop_remove(g->job_source);
    close(g->job_done);
    if (g->flight >= 0)
        close(g->flight);
    request_pool_free(g->pool);
    paths_clear(&g->paths);
    g_free(g->fence_reason);
    g_free(g->reason);
    g_free(g);
}
