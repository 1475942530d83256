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
#include "domain/domxml-direct.h"
#include "engine-private.h"
#include "firmware.h"
#include "hints/pace.h"
#include "worker.h"
#include "base/urgent.h"
#include "image/image-crew.h"
#include "image/stream-head.h"
#include "image/stream.h"
#include "transport.h"
#include "disk-move.h"

#define LOOK_AROUND (200 * QM_MS) /* how often membership is looked at */
/* What a paused guest may need of the vault: its memory, with headers, */
#define HEADERS       64                   /* one part of it, */
#define DEVICES       (UINT64_C(16) << 20) /* bytes; */
#define ALLOWANCE_MIN (UINT64_C(8) << 20)  /* what is always there before */
#define FLUSH_EVERY   (UINT64_C(32) << 20) /* bytes, while the guest runs */
#define FOLLOWER_OLD  (2 * QM_S) /* a follower that is silent binds nobody */
#define HOLD_AT       (UINT64_C(32) << 20) /* bytes left of a pre-copy, */
#define HOLD_EARLIER  10 /* or one part of what is copied in a second */
#define WAIT_AT_MOST  (60 * QM_S) /* for migrate_to */
#define ASKED_AT_MOST (3 * QM_S)  /* the same, with the guest paused */
#define ASK_EVERY     (5 * QM_MS)
/* What comes behind the stream: one killed there leaves a guest that cannot be
 * moved before it has been mended. */
#define END_AT_MOST  (15 * QM_S)
#define PAUSE_KNOWN  (20 * QM_MS) /* libvirt need not ask QEMU for it */
#define FAR_FROM_END (4 * QM_NEAR_END)

typedef struct {
    qm_engine *e;
    qm_image_writer *w;
    bool move;
    unsigned changes; /* of the live view, as reported */
    int64_t next_look;
    qm_pace pace;
    bool slow;          /* QEMU was told to copy slowly */
    int64_t waiting;    /* pre-copied, since when; 0: not yet */
    bool asked;         /* to come to the end */
    uint64_t allowance; /* bytes that may be written while it runs */
    bool suspending;    /* it is about to be: nobody is waited for */
} watch;

/* --- looking around ------------------------------------------------------ */

static bool
look_at_cluster(watch *w, GError **error)
{
    if (!w->move || !qm__passed(w->next_look))
        return true;
    w->next_look = qm__deadline_in(LOOK_AROUND);
    return qm__cluster_still_whole(w->e->cluster, error);
}

static bool
look_at_live(watch *w, qm_job *job, GError **error)
{
    uint64_t capacity = qm_vault_get_info(w->e->vault)->image_capacity;
    uint64_t written = qm__image_written(w->w);
    qm_live_view view;

    qm__live_set_room(w->e->live, capacity > written ? capacity - written : 0);
    if (!qm__transport_look(w->e, &w->changes, &view, error))
        return false;
    /* QEMU suspends a guest only while its stream goes on. */
    if (w->e->copy == QM_COPY_ONCE && view.progress.iteration > 1)
        w->suspending = true;
    if (job == NULL)
        return true;
    qm__pace_look(&w->pace, view.progress.remaining, written, view.looked_at);
    w->slow = view.slow;
    if (view.progress.active)
        job->total = written + view.progress.remaining;
    return true;
}

/* What lies in pipes and helpers when QEMU pauses the guest, or has not been
 * loaded by the target, prolongs the pause.  The last of a pass may be the last
 * of all: slowly, so that all of them keep up.  Not before the target does:
 * QEMU might come to its end while the writer waits for it; and not of a
 * pre-copy, for which Pacemaker waits. */
static void
slow_down(watch *w, const qm_job *job, const qm_job *target)
{
    uint64_t left = qm__pace_left(&w->pace, qm__image_written(w->w)), speed;

    if (w->slow || w->pace.left == 0 || w->e->precopy ||
        w->e->copy != QM_COPY_LIVE || target == NULL ||
        !qm__pace_has_come(&w->pace, target->bytes))
        return;
    speed = qm__converge_slow(job->rate, left, job->dirty_rate);
    if (speed == 0)
        return;
    w->slow = true;
    qm__live_slow_down(w->e->live, speed);
}

/* A target that follows, or is about to. */
static const qm_job *
follower(const watch *w)
{
    int64_t age = 0;
    const qm_job *target = qm__hints_other(w->e->hints, &age);
    bool there =
        target != NULL && !target->direct && age <= FOLLOWER_OLD &&
        (target->phase == QM_PHASE_READY || target->phase == QM_PHASE_COPY);

    return there ? target : NULL;
}

/* A target that follows waits for each step of ours when the guest is paused.
 * One that writes much gets there more than once. */
static void
go_first(const watch *w, const qm_job *target)
{
    uint64_t left = qm__pace_left(&w->pace, qm__image_written(w->w));
    bool waits = w->e->precopy && !w->asked;

    if (target == NULL || waits ||
        (w->pace.left == 0 && w->e->paused_at == 0)) /* not known */
        return;
    if (left <= QM_NEAR_END)
        qm__urgent_begin();
    else if (left > FAR_FROM_END)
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
    if (target != NULL && qm__pace_is_cold(&w->pace, target->bytes, qm__now()))
        return;
    w->suspending = true;
    qm__live_suspend(w->e->live);
}

static bool
keep_going(void *opaque, GError **error)
{
    watch *w = opaque;
    qm_hints *h = w->e->hints;
    qm_job *job = h != NULL ? qm__hints_job(h) : NULL;
    int64_t took = qm__now() - w->pace.began - qm__image_idle(w->w);
    g_autofree char *decision = qm__image_writer_decision(w->w);

    if (decision != NULL)
        qm__engine_report(w->e, "compress", "%s", decision);
    if (w->e->precopy)
        qm__worker_alive(qm__engine_uuid(w->e));
    if (w->waiting != 0 && !w->asked && qm__now() - w->waiting > WAIT_AT_MOST) {
        g_set_error(
            error, QM_ERROR, QM_ERROR_CANCELLED,
            "the memory is copied, but Pacemaker has not asked for the move");
        return false;
    }
    if (w->e->live != NULL && !look_at_live(w, job, error))
        return false;
    if (h != NULL) {
        job->bytes = qm__image_landed(w->w);
        job->rate =
            (uint64_t) ((double) job->bytes * QM_S / (double) MAX(took, 1));
        qm__hints_progress(h);
        if (!qm__hints_check(h, error))
            return false;
        suspend_for_room(w);
        slow_down(w, job, follower(w));
        go_first(w, follower(w));
    }
    return look_at_cluster(w, error);
}

/* A pre-copy stops just before the end of the first pass: QEMU, which cannot
 * write on, can neither end nor pause the guest, until migrate_to asks for
 * it. */
static bool
is_waiting(watch *w)
{
    qm_live_view view;
    uint64_t hold_at;

    if (!w->e->precopy || w->asked)
        return false;
    w->asked = qm__worker_asked(qm__engine_uuid(w->e));
    if (w->asked) {
        QM_CRASH_POINT("precopy-asked");
        qm__live_release(w->e->live);
    }
    if (w->asked || w->waiting != 0)
        return !w->asked;
    qm__live_look(w->e->live, &view);
    hold_at = MAX(HOLD_AT, view.progress.rate / HOLD_EARLIER);
    if (!view.progress.active || view.progress.total == 0 ||
        (view.progress.remaining > hold_at && view.progress.iteration <= 1))
        return false;
    w->waiting = qm__now();
    qm__hints_phase(w->e->hints, QM_PHASE_WAIT, NULL);
    QM_CRASH_POINT("precopy-waits");
    qm__engine_report(w->e, "precopy",
                      "%" PRIu64 " bytes copied, waiting for "
                      "Pacemaker",
                      qm__image_written(w->w));
    return true;
}

static qm_pace_verdict
pace(watch *w, const qm_job *target)
{
    qm_pace_sample s = {.now = qm__now(),
                        .written = qm__image_written(w->w),
                        .landed = qm__image_landed(w->w),
                        .followed = target->bytes,
                        .slow = w->slow};
    bool mark;
    qm_pace_verdict verdict = qm__pace(&w->pace, &s, &mark);

    if (mark) {
        qm__hints_job(w->e->hints)->bytes = w->pace.mark;
        qm__hints_tell(w->e->hints);
    }
    return verdict;
}

static uint64_t
bound(void *opaque, bool *ret_storage)
{
    watch *w = opaque;
    const qm_job *target;
    qm_pace_verdict verdict;
    g_autoptr(GError) ignored = NULL; /* keep_going() will see it, too */

    if (w->e->hints == NULL || w->e->paused_at != 0 || w->suspending)
        return UINT64_MAX;
    (void) qm__hints_check(w->e->hints, &ignored);
    if (is_waiting(w)) {
        *ret_storage = false;
        return 0;
    }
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

    return e->adopted
               ? qm__domxml_for_gates(xml, ret_xml, error)
               : qm__domxml_gate_direct(xml, e->dom, ret_xml, NULL, error);
}

/* What libvirt writes before QEMU begins. */
static bool
take_head(qm_engine *e, qm_fifo *fifo, qm_vm_job *job, int64_t deadline,
          GByteArray **ret, GError **error)
{
    uint8_t header[QM_SAVE_HEADER];

    if (!qm__fifo_take(fifo, qm__vm_job_fd(job), deadline, header, error))
        return false;
    if (e->adopted || e->sources->direct[0] != NULL ||
        qm__disk_move_has_links(e))
        return qm__head_edit(qm__fifo_fd(fifo), header, qm__engine_add_gates, e,
                             deadline, ret, error);
    *ret = g_byte_array_append(g_byte_array_new(), header, sizeof header);
    return true;
}

/* Streams the guest's state into the log, all but the last chunk. */
static bool
stream_out(qm_fifo *fifo, qm_vm_job *job, watch *w, int64_t deadline,
           GError **error)
{
    g_autoptr(GByteArray) head = NULL;

    /* Whoever asks libvirt about a job that is only beginning waits for it,
     * half a minute: so not before the header has come. */
    return take_head(w->e, fifo, job, deadline, &head, error) &&
           (w->e->copy == QM_COPY_PAUSED ||
            qm__transport_steer(w->e, deadline, error)) &&
           qm__image_write_from(w->w, qm__fifo_fd(fifo), head->data, head->len,
                                deadline, keep_going, w, error);
}

/* The stream has ended, so the guest is paused.  What it wrote must be durable
 * before an image says "go on from here"; the last chunk only after libvirt's
 * success. */
static bool
finish_image(qm_engine *e, qm_vm_job *job, qm_image_writer *w, int64_t deadline,
             GError **error)
{
    if (!qm__disks_drain(e, MIN(deadline, qm__engine_storage(e)), error) ||
        !qm__vm_job_wait(job, deadline, error))
        return false;
    QM_CRASH_POINT("save-returned");
    if (!qm__firmware_save(e, error))
        return false;
    if (!qm__image_write_last(w, deadline, error))
        return false;
    QM_CRASH_POINT("image-whole");
    return true;
}

/* The stream broke: libvirt's own words tell more than a closed pipe. */
static void
end_job(qm_engine *e, qm_fifo *fifo, qm_vm_job *job, GError **why)
{
    g_autoptr(GError) also = NULL;

    /* A broken stream ends the save; an abort alone waits for a reader. */
    qm__fifo_close(fifo);
    qm__vm_job_abort(job);
    if (!qm__vm_job_wait(job, qm__engine_call(e, e->t.end), &also) &&
        why != NULL && g_error_matches(*why, QM_ERROR, QM_ERROR_IO))
        g_prefix_error(why, "%s; ", also->message);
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
    qm__live_look(e->live, &view);
    known = view.began != 0 && qm__vm_pause(e->vm, qm__deadline_in(PAUSE_KNOWN),
                                            &elapsed, &downtime);
    e->paused_at = known ? MIN(view.began + elapsed - downtime, ended) : ended;
    qm__engine_report(e, "live",
                      "the copy converged: the guest was paused %s%" PRIi64
                      " ms before its end",
                      known ? "" : "at least ", (ended - e->paused_at) / QM_MS);
}

/* The memory was copied to its end before the pre-copy could be held: the
 * guest is paused, so there is no long wait.  Without Pacemaker's asking for
 * the move it must not be committed. */
static bool
await_asking(watch *w, GError **error)
{
    int64_t until = qm__deadline_in(ASKED_AT_MOST);

    if (!w->e->precopy || w->asked)
        return true;
    if (w->waiting == 0)
        qm__hints_phase(w->e->hints, QM_PHASE_WAIT, NULL);
    while (!qm__worker_asked(qm__engine_uuid(w->e))) {
        if (qm__passed(until)) {
            g_set_error(error, QM_ERROR, QM_ERROR_CANCELLED,
                        "the memory is copied, but Pacemaker has not asked for "
                        "the move");
            return false;
        }
        g_usleep(ASK_EVERY);
    }
    return true;
}

static bool
run_stream(qm_engine *e, qm_fifo *fifo, qm_vm_job *job, watch *w,
           int64_t deadline, GError **error)
{
    int64_t ended;

    if (!stream_out(fifo, job, w, deadline, error))
        return false;
    QM_CRASH_POINT("stream-ended");
    ended = qm__now();
    if (e->live != NULL)
        qm__live_ended(e->live);
    if (e->precopy)
        qm__worker_busy(qm__engine_uuid(e), END_AT_MOST);
    if (!await_asking(w, error) || !finish_image(e, job, w->w, deadline, error))
        return false;
    note_pause(e, ended);
    return true;
}

/* Of a copy that goes over the memory once; a live one has been refused where
 * there is no room for it. */
static uint64_t
allowance(const qm_engine *e)
{
    uint64_t capacity = qm_vault_get_info(e->vault)->image_capacity;
    uint64_t paused = e->dom->memory + e->dom->memory / HEADERS + DEVICES;

    if (e->copy != QM_COPY_ONCE)
        return UINT64_MAX;
    return MAX(capacity > paused ? capacity - paused : 0, ALLOWANCE_MIN);
}

bool
qm__engine_stream(qm_engine *e, const qm_node *target, int64_t deadline,
                  uint64_t *ret_length, GError **error)
{
    bool runs = e->copy != QM_COPY_PAUSED;
    g_autofree char *dir = qm__vm_path(qm__engine_uuid(e), NULL);
    g_autoptr(qm_image_writer) writer = NULL;
    g_autoptr(qm_fifo) fifo = NULL;
    g_autoptr(qm_vm_job) job = NULL;
    watch w = {.e = e,
               .move = target != NULL,
               .pace.began = qm__now(),
               .allowance = allowance(e)};
    qm_store *store;
    bool ok;

    qm__vault_set_deadline(e->vault, deadline);
    if (!qm__vault_image(e->vault, e->record.image_id, true, &store, error) ||
        !qm__fifo_new(dir, QM_FIFO_SAVE, &fifo, error) ||
        (runs && !qm__transport_limit_pause(e, deadline, error)) ||
        !qm__vm_save_begin(e->vm, qm__fifo_path(fifo), runs, &job, error))
        return false;
    QM_CRASH_POINT("save-begun");
    writer = qm__image_writer_new(store, qm__engine_uuid(e), e->record.image_id,
                                  e->params.compress);
    qm__image_writer_threads(writer, qm__crew_size(e->params.threads));
    w.w = writer;
    if (!qm__image_writer_encrypt(writer, e->image_key, error)) {
        end_job(e, fifo, job, error);
        return false;
    }
    /* So that little is left to be made durable when the guest is paused. */
    if (runs)
        qm__image_writer_flush_every(writer, FLUSH_EVERY);
    if (runs && e->hints != NULL)
        qm__image_writer_bound(writer, bound, qm__hints_fd(e->hints), &w);
    ok = run_stream(e, fifo, job, &w, deadline, error);
    if (!ok)
        end_job(e, fifo, job, error);
    else
        *ret_length = qm__image_written(writer);
    return ok;
}

bool
qm__engine_suspend(qm_engine *e, GError **error)
{
    if (!qm__vm_suspend(e->vm, qm__engine_call(e, e->t.work), error))
        return false;
    e->paused_at = qm__now();
    QM_CRASH_POINT("suspended");
    qm__engine_report(e, "suspend", "guest paused");
    return true;
}
