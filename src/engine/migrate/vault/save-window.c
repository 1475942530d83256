/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <inttypes.h>
#include "base/crash.h"
#include "engine/give-way.h"
#include "engine/job-record.h"
#include "engine/state/queue.h"
#include "hints/pace.h"
#include "image/image-depth.h"
#include "save-window.h"

#define NEAR_SHARE  10 /* of a second: with so much left, the end is near */
#define FAR         4  /* times as much: a new pass has begun */
#define QUEUE_SHARE 8  /* of downtime_limit */
#define STALLED     (500 * QM_MS) /* it loses its place in line */
#define TIME_MIN    (100 * QM_MS) /* the first bytes come from pipes */

bool
qm__engine_may_finish(qm_engine *e)
{
    qm_migration_state *m = &e->migration;

    if (!m->precopy || m->asked)
        return true;
    m->asked = qm__job_is_asked(qm__engine_uuid(e), QM_SLOT_GUEST, NULL);
    if (m->asked) {
        QM_CRASH_POINT("precopy-asked");
        qm__job_enter(e, QM_JOB_PRECOPY_AWAITED);
    }
    return m->asked;
}

/* The turn also stands for its share of a bandwidth limit. */
void
qm__precopy_wait(qm_engine *e)
{
    if (e->save.limit.until == 0)
        g_clear_pointer(&e->job.turn, qm__turn_end);
    qm__hints_phase(e->migration.hints, QM_PHASE_WAIT, NULL);
}

uint64_t
qm__save_window_rate(const qm_save_window *w)
{
    return (uint64_t) ((double) w->own_bytes * QM_S /
                       (double) MAX(w->own_time, TIME_MIN));
}

static void
measure(qm_save_window *w, uint64_t raw)
{
    int64_t now = qm__now();

    if (w->chunks == QM_WINDOW_ANY) {
        w->own_bytes += raw - w->raw;
        w->own_time += now - w->updated_at;
    }
    if (raw != w->raw || w->chunks == 0)
        w->moved_at = now;
    w->raw = raw;
    w->updated_at = now;
}

/* A pre-copy stops just before the end of its first pass. */
static bool
awaits_pacemaker(qm_save_window *w, qm_engine *e, const qm_image_writer *writer)
{
    if (qm__engine_may_finish(e) || !w->near_end)
        return false;
    if (w->waiting != 0)
        return true;
    w->waiting = qm__now();
    qm__precopy_wait(e);
    QM_CRASH_POINT("precopy-waits");
    qm__engine_report(e, "precopy",
                      "%" PRIu64 " bytes copied, waiting for Pacemaker",
                      qm__image_written(writer));
    return true;
}

/* Those that share a bandwidth limit have divided it already. */
static qm_copy_stage
stage_of(const qm_save_window *w, const qm_engine *e,
         const qm_image_writer *writer, bool paused)
{
    if (e->save.copy == QM_COPY_PAUSED)
        return QM_COPY_IDLE;
    if (paused)
        return QM_COPY_PAUSES;
    if (w->near_end)
        return QM_COPY_ENDS;
    if (e->save.limit.until != 0 || qm__passed(w->moved_at + STALLED))
        return QM_COPY_IDLE;
    return qm__image_fills_link(writer) ? QM_COPY_FILLS : QM_COPY_STREAMS;
}

/* Chunks; 0: any.  What is queued on a slow link when QEMU pauses the guest
 * adds to the downtime.  That may happen early: @left includes zeros. */
static unsigned
in_flight(const qm_save_window *w, const qm_engine *e,
          const qm_image_writer *writer, uint64_t left)
{
    uint64_t chunks = qm__save_window_rate(w) / QUEUE_SHARE *
                      e->params.downtime_limit_ms / 1000 / QM_CHUNK_MAX;

    if (w->chunks != QM_WINDOW_ANY)
        return w->chunks;
    return left <= 2 * QM_NEAR_END && e->save.copy == QM_COPY_LIVE &&
                   (w->has_yielded || qm__image_fills_link(writer)) &&
                   chunks < QM_DEPTH_MIN
               ? (unsigned) MAX(chunks, 2)
               : 0;
}

void
qm__save_window_update(qm_save_window *w, qm_engine *e, qm_image_writer *writer,
                       uint64_t left, bool paused)
{
    uint64_t near = MAX(QM_NEAR_END, qm__save_window_rate(w) / NEAR_SHARE);
    bool yields;

    measure(w, qm__image_raw_bytes(writer));
    if (left <= near)
        w->near_end = true;
    else if (left > FAR * near && qm__engine_may_finish(e))
        w->near_end = false;
    if (!paused && awaits_pacemaker(w, e, writer)) {
        (void) qm__ticket_window(e->save.ticket, QM_COPY_IDLE); /* leaves it */
        w->chunks = 0;
    } else {
        w->chunks =
            qm__ticket_window(e->save.ticket, stage_of(w, e, writer, paused));
    }
    yields = w->chunks != QM_WINDOW_ANY;
    w->has_yielded |= yields && w->chunks != 0;
    qm__image_writer_window(
        writer, in_flight(w, e, writer, paused ? UINT64_MAX : left));
    if (e->migration.hints != NULL)
        qm__hints_job(e->migration.hints)->yields = yields;
    if (e->save.live != NULL)
        qm__live_yield(e->save.live, yields);
}
