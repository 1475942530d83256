/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The guest's state on its way into the vault: paused, or while it runs.  All
 * end in the same way: QEMU pauses the guest for the last part, or it is
 * suspended, and libvirt's call returns with the guest still paused.
 *
 * A move holds up all recovery in the cluster while it runs: when any node is
 * lost meanwhile there is something more urgent, and it is given up.
 */
#include "config.h"
#include <inttypes.h>
#include <unistd.h>
#include "base/crash.h"
#include "base/fail.h"
#include "domain/iscsi/gates.h"
#include "engine/access/vault/image-readers.h"
#include "engine/engine-private.h"
#include "engine/firmware/firmware.h"
#include "hints/pace.h"
#include "engine/job-record.h"
#include "base/urgent.h"
#include "image/image-crew.h"
#include "image/stream.h"
#include "engine/migrate/transport.h"
#include "save-start.h"
#include "save-window.h"
#include "engine/give-way.h"

#define LOOK_AROUND (200 * QM_MS) /* how often membership is looked at */
/* What a paused guest may need of the vault: its memory, with headers, */
#define HEADERS       64                   /* one part of it, */
#define DEVICES       (UINT64_C(16) << 20) /* bytes; */
#define ALLOWANCE_MIN (UINT64_C(8) << 20)  /* what is always there before */
#define FLUSH_EVERY   (UINT64_C(32) << 20) /* bytes, while the guest runs */
#define LAG_SHARE     5 /* of downtime_limit: the target may be behind */
#define FOLLOWER_LATE (2 * QM_S)           /* silent, or without progress */
#define BUFFERED_MAX  (UINT64_C(16) << 20) /* bytes, ahead of its QEMU */
#define SMALL_SPEED                                                            \
    (UINT64_C(1) << 20)           /* bytes/s at least, of a small guest        \
                                   */
#define SMALL_SECONDS 8           /* for all that it has touched */
#define WAIT_AT_MOST  (60 * QM_S) /* for migrate_to */
#define ASKED_AT_MOST (3 * QM_S)  /* the same, with the guest paused */
#define ASK_EVERY     (5 * QM_MS)
/* What comes behind the stream: one killed there leaves a guest that cannot be
 * moved before it has been mended. */
#define END_AT_MOST (15 * QM_S)
#define PAUSE_KNOWN (20 * QM_MS) /* libvirt need not ask QEMU for it */

typedef struct {
    qm_engine *e;
    qm_image_writer *w;
    qm_save *save;
    qm_save_window window;
    uint64_t zeros;    /* bytes of this pass that were never touched */
    bool gentle;       /* the first pass of a small guest, at a low speed */
    uint64_t followed; /* bytes, as the target reported */
    int64_t stuck;     /* since when it has held the copy up; 0: it has not */
    unsigned changes;  /* of the live view, as reported */
    int64_t next_look;
    qm_pace pace;
    bool slow;          /* QEMU was told to copy slowly */
    uint64_t allowance; /* bytes that may be written while it runs */
    bool suspending;    /* it is about to be: nobody is waited for */
} watch;

/* --- looking around ------------------------------------------------------ */

static bool
look_at_cluster(watch *w, GError **error)
{
    if (!qm__passed(w->next_look))
        return true;
    w->next_look = qm__deadline_in(LOOK_AROUND);
    return qm__job_may_continue(w->e, error);
}

/* Bytes of this pass.  QEMU's figure includes zeros, which take no time. */
static uint64_t
left_to_send(const watch *w, const qm_vm_progress *p)
{
    uint64_t touched = w->save->touched;

    if (p->iteration > 1)
        return p->remaining;
    return MIN(p->remaining,
               touched > p->processed ? touched - p->processed : 1);
}

/* Bytes of this pass by now; UINT64_MAX: not known. */
static uint64_t
left_now(const watch *w)
{
    return qm__pace_left(&w->pace, qm__image_raw_bytes(w->w));
}

/* What @raw bytes from QEMU will take in the log. */
static uint64_t
compressed(const watch *w, uint64_t raw)
{
    uint64_t so_far = qm__image_raw_bytes(w->w);
    double ratio = (double) qm__image_written(w->w) / (double) MAX(so_far, 1);

    return so_far < QM_NEAR_END ? raw : (uint64_t) ((double) raw * ratio);
}

static bool
look_at_live(watch *w, qm_job *job, GError **error)
{
    uint64_t capacity = qm_vault_get_info(w->e->vault)->image_capacity;
    uint64_t written = qm__image_written(w->w);
    qm_live_view view;

    qm__live_set_room(w->e->save.live,
                      capacity > written ? capacity - written : 0);
    if (!qm__transport_look(w->e, &w->changes, &view, error))
        return false;
    w->slow = view.slow;
    /* A partly filled chunk would be written and loaded during the pause. */
    qm__image_writer_eager(w->w, w->save->primed && w->slow);
    if (view.progress.total == 0)
        return true;
    /* QEMU suspends a guest only while its stream goes on. */
    if (w->e->save.copy == QM_COPY_ONCE && view.progress.iteration > 1)
        w->suspending = true;
    if (view.progress.iteration > 1 && !qm__engine_may_finish(w->e))
        w->window.near_end = true;
    w->pace.raw_rate = qm__save_window_rate(&w->window);
    qm__pace_look(&w->pace, left_to_send(w, &view.progress),
                  qm__image_raw_bytes(w->w));
    w->zeros = view.progress.remaining - w->pace.left;
    w->gentle &= view.progress.iteration <= 1 &&
                 view.progress.processed <= w->save->touched;
    if (job != NULL)
        job->total = written + compressed(w, left_now(w));
    return true;
}

/* QEMU may come to its end now. */
static bool
is_ending(const watch *w)
{
    return w->window.near_end && w->window.chunks != 0;
}

/* What lies in pipes and helpers when QEMU pauses the guest, or has not been
 * loaded by the target, prolongs the pause.  The last of a pass may be the last
 * of all: slowly, so that all of them keep up.  Not before the target does:
 * QEMU might come to its end while the writer waits for it. */
static void
slow_down(watch *w, const qm_job *job, const qm_job *target)
{
    uint64_t speed;

    if (w->slow || !is_ending(w) || w->e->save.copy != QM_COPY_LIVE ||
        target == NULL || !qm__pace_has_come(&w->pace, target->bytes))
        return;
    speed = qm__converge_slow(w->pace.raw_rate, left_now(w) + w->zeros,
                              job->dirty_rate);
    if (speed == 0)
        return;
    w->slow = true;
    qm__live_slow_down(w->e->save.live, speed);
}

/* A target that follows, or is about to. */
static const qm_job *
follower(const watch *w)
{
    int64_t age;

    return qm__transport_follower(w->e, &age);
}

/* For how long the target has been silent, or has held the copy up. */
static int64_t
delay_of_follower(const watch *w)
{
    int64_t age;

    if (w->e->paused_at != 0 || w->suspending ||
        qm__transport_follower(w->e, &age) == NULL)
        return 0;
    return MAX(age, w->stuck != 0 ? qm__now() - w->stuck : 0);
}

/* libvirt there has had what it wanted, and reads no more until QEMU does. */
static bool
is_follower_starting(const watch *w)
{
    int64_t age;
    const qm_job *target = qm__transport_follower(w->e, &age);

    return target != NULL && target->qemu == QM_QEMU_STARVED &&
           age <= qm__transport_patience(w->e);
}

/* There is nothing more to send that could make libvirt there start QEMU. */
static bool
has_had_enough(const watch *w)
{
    const qm_job *target = follower(w);

    return w->e->paused_at != 0 || w->suspending ||
           (target != NULL && (target->bytes >= BUFFERED_MAX ||
                               (w->pace.next_mark == 0 &&
                                qm__pace_has_come(&w->pace, target->bytes))));
}

/* Nobody suspends the guest for a target that is late.  If QEMU already has,
 * waiting would only prolong the pause. */
static bool
check_follower(watch *w, GError **error)
{
    qm_engine *e = w->e;
    int64_t delay = delay_of_follower(w);
    bool late = delay > FOLLOWER_LATE;

    if (e->save.live != NULL) {
        qm__live_hold(e->save.live,
                      late || w->gentle || !qm__engine_may_finish(e));
        if (late && qm__passed(w->next_look) && qm__save_has_paused(w->save))
            w->suspending = true;
    }
    if (delay <= qm__transport_patience(e))
        return qm__save_check_overlap(w->save, has_had_enough(w), error);
    return is_follower_starting(w)
               ? qm__save_may_await_qemu(w->save, error)
               : qm__transport_not_ready(e, "it has stopped loading the memory",
                                         error);
}

/* A target that follows waits for each step of ours when the guest is paused.
 * One that writes much gets there more than once. */
static void
go_first(const watch *w, const qm_job *target)
{
    if (target != NULL && is_ending(w))
        qm__urgent_begin();
    else if (w->e->paused_at == 0 && !w->suspending)
        qm__urgent_end();
}

/* Memory that is copied once, while the guest runs, takes as much of the vault
 * as it does once more, at worst: when there is no room for that, the guest is
 * suspended as soon as the target can take what comes. */
static void
suspend_for_room(watch *w)
{
    const qm_job *target;

    if (w->suspending || qm__image_written(w->w) < w->allowance)
        return;
    target = follower(w);
    if (target != NULL && qm__pace_is_cold(&w->pace, target->bytes))
        return;
    w->suspending = true;
    qm__live_suspend(w->e->save.live);
}

static bool
keep_going(void *opaque, GError **error)
{
    watch *w = opaque;
    qm_hints *h = w->e->migration.hints;
    qm_job *job = h != NULL ? qm__hints_job(h) : NULL;
    int64_t *waiting = &w->window.waiting;

    if (*waiting == 0 && job != NULL && job->phase == QM_PHASE_WAIT)
        *waiting = qm__now();
    if (*waiting != 0 && qm__passed(*waiting + WAIT_AT_MOST) &&
        !qm__engine_may_finish(w->e))
        return qm__fail(
            error, QM_ERROR_CANCELLED,
            "the memory is copied, but Pacemaker has not asked for the move");
    if (w->e->save.live != NULL && !look_at_live(w, job, error))
        return false;
    if (h != NULL) {
        job->bytes = qm__image_landed(w->w);
        job->rate = compressed(w, qm__save_window_rate(&w->window));
        qm__hints_progress(h);
        if (!qm__hints_check(h, error) || !check_follower(w, error))
            return false;
        suspend_for_room(w);
        slow_down(w, job, follower(w));
        go_first(w, follower(w));
    }
    return look_at_cluster(w, error);
}

static qm_pace_verdict
pace(watch *w, const qm_job *target)
{
    qm_pace_sample s = {.written = qm__image_written(w->w),
                        .landed = qm__image_landed(w->w),
                        .followed = target->bytes,
                        .slow = w->slow,
                        .rate = qm__hints_job(w->e->migration.hints)->rate,
                        .raw = qm__image_raw_bytes(w->w),
                        .now = qm__now(),
                        .lag =
                            w->e->params.downtime_limit_ms * QM_MS / LAG_SHARE};
    bool mark;
    qm_pace_verdict verdict = qm__pace(&w->pace, &s, &mark);

    if (mark) {
        qm__hints_job(w->e->migration.hints)->bytes = w->pace.mark;
        qm__hints_tell(w->e->migration.hints);
    }
    if (verdict == QM_PACE_GO || target->bytes != w->followed)
        w->stuck = 0;
    else if (w->stuck == 0 && s.landed == s.written)
        w->stuck = qm__now();
    w->followed = target->bytes;
    return delay_of_follower(w) > FOLLOWER_LATE ? QM_PACE_COLD : verdict;
}

static uint64_t
bound(void *opaque, bool *ret_storage)
{
    watch *w = opaque;
    bool paused = w->e->paused_at != 0 || w->suspending;
    const qm_job *target;
    qm_pace_verdict verdict;
    g_autoptr(GError) ignored = NULL; /* keep_going() will see it, too */

    qm__save_window_update(&w->window, w->e, w->w, left_now(w), paused);
    if (w->window.chunks == 0) {
        w->stuck = 0;
        *ret_storage = false;
        return 0;
    }
    if (w->e->migration.hints == NULL || paused)
        return UINT64_MAX;
    (void) qm__hints_check(w->e->migration.hints, &ignored);
    target = follower(w);
    verdict = target != NULL ? pace(w, target) : QM_PACE_GO;
    *ret_storage = verdict != QM_PACE_COLD;
    return verdict == QM_PACE_GO ? w->allowance : 0;
}

/* --- streaming ----------------------------------------------------------- */

bool
qm__engine_add_gates(void *engine, const char *xml, char **ret_xml,
                     GError **error)
{
    const qm_engine *e = engine;

    return e->save.adopted
               ? qm__domxml_for_gates(xml, ret_xml, error)
               : qm__domxml_gate_direct(xml, e->dom, ret_xml, NULL, error);
}

/* At full speed, most of a small guest would still be in pipes when QEMU pauses
 * it.  The limit has to be set before the stream is read. */
static bool
steer(watch *w, GError **error)
{
    qm_engine *e = w->e;
    const qm_save *s = w->save;
    uint64_t speed = MAX(s->touched / SMALL_SECONDS, SMALL_SPEED);

    w->gentle = qm__save_is_small(s) && !s->second;
    if (!qm__transport_steer(e, w->gentle || e->migration.precopy,
                             w->gentle ? speed : 0, s->deadline, error))
        return false;
    if (w->gentle)
        qm__live_slow_down(e->save.live, speed);
    /* So that little is left to be made durable when the guest is paused. */
    qm__image_writer_flush_every(w->w, FLUSH_EVERY);
    return true;
}

/* Streams the guest's state into the log, all but the last chunk. */
static bool
stream_out(watch *w, GError **error)
{
    qm_save *s = w->save;
    qm_hints *h = w->e->migration.hints;

    /* Whoever asks libvirt about a job that is only beginning waits for it,
     * half a minute: so not before the header has come. */
    if (!qm__save_start(s, error) ||
        (w->e->save.copy != QM_COPY_PAUSED && !steer(w, error)))
        return false;
    w->pace.warm = s->primed;
    qm__pace_look(&w->pace, s->touched, qm__image_raw_bytes(w->w));
    qm__image_writer_bound(w->w, bound, h != NULL ? qm__hints_fd(h) : -1, w);
    qm__fifo_widen(s->fifo);
    return qm__image_write_from(w->w, qm__fifo_fd(s->fifo), s->head->data,
                                s->head->len, s->deadline, keep_going, w,
                                error);
}

/* QEMU paused the guest by itself, a little before its stream @ended. */
static void
note_pause(qm_engine *e, int64_t ended)
{
    int64_t elapsed, downtime;
    qm_live_view view;
    bool known;

    if (e->paused_at != 0)
        return;
    qm__live_look(e->save.live, &view);
    known = view.began != 0 && qm__vm_pause(e->vm, qm__deadline_in(PAUSE_KNOWN),
                                            &elapsed, &downtime);
    e->paused_at = known ? MIN(view.began + elapsed - downtime, ended) : ended;
    qm__engine_report(e, "live",
                      "the copy converged: the guest was paused %s%" PRIi64
                      " ms before its end",
                      known ? "" : "at least ", (ended - e->paused_at) / QM_MS);
}

/* The stream has @ended, so the guest is paused.  What it wrote must be durable
 * before an image says "go on from here"; the last chunk only after libvirt's
 * success.  All of that happens while the destination's QEMU loads the rest, so
 * that only the commit is left once it has. */
static bool
finish_image(qm_save *s, int64_t ended, GError **error)
{
    qm_engine *e = s->e;

    qm__save_announce_end(s);
    if (!qm__disks_drain(e, MIN(s->deadline, qm__engine_storage(e)), error) ||
        !qm__vm_job_wait(s->job, s->deadline, error))
        return false;
    QM_CRASH_POINT("save-returned");
    if ((!qm__save_may_overlap_load(s) && !qm__save_await_load(s, error)) ||
        !qm__firmware_save(e, error) ||
        !qm__image_write_last(s->writer, s->deadline, error))
        return false;
    QM_CRASH_POINT("image-whole");
    note_pause(e, ended);
    return qm__save_await_load(s, error);
}

/* The memory was copied to its end before the pre-copy could be held: the
 * guest is paused, so there is no long wait.  Without Pacemaker's asking for
 * the move it must not be committed. */
static bool
await_asking(watch *w, GError **error)
{
    int64_t until = qm__deadline_in(ASKED_AT_MOST);

    if (w->window.waiting == 0 && !qm__engine_may_finish(w->e))
        qm__precopy_wait(w->e);
    while (!qm__engine_may_finish(w->e)) {
        if (qm__passed(until))
            return qm__fail(
                error, QM_ERROR_CANCELLED,
                "the memory is copied, but Pacemaker has not asked for "
                "the move");
        g_usleep(ASK_EVERY);
    }
    return true;
}

static bool
run_stream(qm_engine *e, watch *w, GError **error)
{
    int64_t ended;

    if (!stream_out(w, error) || !qm__save_check_overlap(w->save, true, error))
        return false;
    QM_CRASH_POINT("stream-ended");
    ended = qm__now();
    if (e->save.live != NULL) {
        (void) qm__ticket_window(e->save.ticket, QM_COPY_PAUSES); /* at once */
        qm__live_ended(e->save.live);
    }
    if (e->migration.precopy)
        qm__job_busy(qm__engine_uuid(e), END_AT_MOST);
    return await_asking(w, error) && finish_image(w->save, ended, error);
}

/* Of a copy that goes over the memory once; a live one has been refused where
 * there is no room for it. */
static uint64_t
allowance(const qm_engine *e)
{
    uint64_t capacity = qm_vault_get_info(e->vault)->image_capacity;
    uint64_t paused = e->dom->memory + e->dom->memory / HEADERS + DEVICES;

    if (e->save.copy != QM_COPY_ONCE)
        return UINT64_MAX;
    return MAX(capacity > paused ? capacity - paused : 0, ALLOWANCE_MIN);
}

bool
qm__engine_stream(qm_engine *e, int64_t deadline, qm_image_writer **ret_writer,
                  GError **error)
{
    g_autoptr(qm_image_writer) writer = NULL;
    watch w = {.e = e, .allowance = allowance(e)};
    g_auto(qm_save) save = {
        .e = e, .deadline = deadline, .keep_going = keep_going, .opaque = &w};

    qm__vault_set_deadline(e->vault, deadline);
    if (!qm__vault_image(e->vault, e->record.image_id, true, &save.store,
                         error) ||
        !qm__readers_new_writer(e, save.store, &writer, error))
        return false;
    qm__image_writer_threads(writer, qm__crew_size(e->params.threads));
    w.w = save.writer = writer;
    w.save = &save;
    if (!run_stream(e, &w, error)) {
        e->save.failed_bytes = qm__image_written(writer);
        qm__save_abort(&save, error);
        return false;
    }
    *ret_writer = g_steal_pointer(&writer);
    return true;
}

bool
qm__engine_suspend(qm_engine *e, GError **error)
{
    if (!qm__vm_suspend(e->vm, qm__engine_call(e, e->t.work), error))
        return false;
    e->paused_at = qm__now();
    if (e->migration.hints != NULL)
        qm__hints_phase(e->migration.hints, QM_PHASE_PAUSED, NULL);
    QM_CRASH_POINT("suspended");
    qm__engine_report(e, "suspend", "guest paused");
    return true;
}
