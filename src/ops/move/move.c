/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Runs a batch of moves; a single move is a batch of one.  Some guests are
 * pre-copied in parallel, and those that are ready go to Pacemaker as one wave.
 * No constraint is left behind, unless a VM would move back without
 * it.
 */
#include "config.h"
#include "engine/state/queue.h"
#include "move-guard.h"
#include "move-with-storage.h"
#include "ops/batch.h"
#include "pacemaker/cib.h"
#include "pacemaker/probe-history.h"
#include "pacemaker/rest.h"
#include "wave.h"

#define SHOW_EVERY (200 * QM_MS)
#define POLL_EVERY QM_S
#define GATHER     (2 * QM_S) /* a VM that is ready waits for the others, */
#define LARGE      (UINT64_C(64) << 20) /* unless they have so many bytes left */
#define SWITCHOVER (3 * QM_S) /* other work would lengthen its downtime */
#define SETTLE     (5 * QM_S)

typedef struct {
    const qm_op_context *ctx;
    unsigned parallel;
    GArray *movers; /* qm_mover */
    qm_waves waves;
    qm_peer *peer; /* requests to other nodes cannot be made while it is open */
    GArray *reports; /* qm_migration */
    int64_t quiet_until, poll_at, slowness;
} batch;

static unsigned
count(const batch *b, qm_move_stage stage)
{
    unsigned n = 0;

    QM_EACH_ITEM (const qm_mover, v, b->movers)
        n += v->stage == stage;
    return n;
}

static bool
is_active(const qm_mover *v)
{
    return v->stage >= QM_STAGE_PRECOPY && v->stage < QM_STAGE_ENDED;
}

/* Of the VMs that are up to Pacemaker, those that do not run on their
 * destination yet. */
static unsigned
count_in_transit(const batch *b)
{
    unsigned n = 0;

    QM_EACH_ITEM (const qm_mover, v, b->movers)
        n += v->stage == QM_STAGE_FOLLOWED && !v->done;
    return n;
}

static bool
is_switching_over(const batch *b)
{
    return !qm__passed(b->quiet_until) && count_in_transit(b) > 0;
}

/* --- beginning ----------------------------------------------------------- */

static bool
begin(batch *b, qm_mover *v, GError **error)
{
    const qm_move_request *request = v->request;

    if (!qm__move_admit(v, qm__waves_are_plain(&b->waves), error))
        return false;
    if (v->result->outcome == QM_MOVE_UNNEEDED)
        return true;
    if ((request->confirm != NULL &&
         !request->confirm(request->opaque, v->job.target_name, error)) ||
        (b->peer == NULL &&
         !qm__peer_open(false, qm__op_deadline(b->ctx), &b->peer, error)))
        return false;
    qm__op_begin_changes(b->ctx);
    v->peer = b->peer;
    return qm__mover_begin(v, error);
}

/* As many VMs as may copy can wait for Pacemaker without a slot.  Each of them
 * has a QEMU on its destination. */
static unsigned
count_slots(const batch *b)
{
    unsigned copying = 0, waiting = 0;

    QM_EACH_ITEM (const qm_mover, v, b->movers) {
        copying += is_active(v) && !v->done && !v->precopied;
        waiting += is_active(v) && !v->done && v->precopied;
    }
    return copying + waiting - MIN(waiting, b->parallel);
}

static void
begin_more(batch *b)
{
    g_autoptr(qm_read_cache) cache = qm__read_cache_begin();
    unsigned busy = count_slots(b);

    QM_EACH_ITEM (qm_mover, v, b->movers) {
        if (v->stage != QM_STAGE_QUEUED)
            continue;
        if (busy >= b->parallel || is_switching_over(b) ||
            qm__op_cancelled(b->ctx))
            return;
        if (begin(b, v, &v->error) && is_active(v))
            busy++;
        else
            qm__mover_end(v);
    }
}

/* --- waves --------------------------------------------------------------- */

/* Ctrl-C also kills Pacemaker's tools. */
static void
fail_commit(qm_mover *v, const GError *why)
{
    if (qm__op_cancelled(v->ctx))
        g_set_error(&v->error, QM_ERROR, QM_ERROR_CANCELLED,
                    "%s runs on %s: the move was interrupted", v->job.name,
                    v->job.source_name);
    else
        v->error = g_error_copy(why);
    qm__mover_cancel(v, "failed"); /* discards the pre-copy */
    qm__mover_end(v);
}

static bool
is_worth_waiting_for(const qm_mover *v)
{
    const qm_migration *m = qm__mover_reports(v);

    return v->stage == QM_STAGE_PRECOPY &&
           (m == NULL || m->source.phase != QM_PHASE_COPY ||
            m->source.total < m->source.bytes + LARGE);
}

/* Each wave costs Pacemaker a transition. */
static bool
is_due(const void *state)
{
    const batch *b = state;
    bool gathers = false;

    QM_EACH_ITEM (const qm_mover, v, b->movers) {
        if (v->stage == QM_STAGE_READY && qm__passed(v->ready_at + GATHER))
            return true;
        gathers |= is_worth_waiting_for(v);
    }
    return !gathers;
}

static void
commit(void *state)
{
    g_autoptr(GPtrArray) wave = g_ptr_array_new();
    g_autoptr(GError) why = NULL;
    int64_t began = qm__now();
    batch *b = state;

    QM_EACH_ITEM (qm_mover, v, b->movers)
        if (v->stage == QM_STAGE_READY)
            g_ptr_array_add(wave, v);
    (void) qm__wave_commit(&b->waves, wave, &why); /* that is the result */
    QM_EACH_IN (qm_mover, v, wave) {
        v->stage = QM_STAGE_FOLLOWED;
        if (why != NULL)
            fail_commit(v, why);
    }
    /* The time of a commit shows how slow Pacemaker is here. */
    b->slowness = MIN(qm__now() - began, SWITCHOVER);
    b->poll_at = b->quiet_until = qm__deadline_in(SWITCHOVER + 3 * b->slowness);
}

/* --- watching ------------------------------------------------------------ */

static bool
has_landed(const batch *b)
{
    return count(b, QM_STAGE_FOLLOWED) > 0 && count_in_transit(b) == 0;
}

static bool
has_news(const GArray *reports, void *opaque)
{
    const batch *b = opaque;

    QM_EACH_ITEM (const qm_mover, v, b->movers)
        if (qm__mover_has_news(v))
            return true;
    return has_landed(b);
}

static void
receive(batch *b)
{
    g_autoptr(GError) why = NULL;

    (void) qm__migrations_receive(b->reports, b->peer,
                                  qm__deadline_in(SHOW_EVERY), has_news, b,
                                  &why); /* that is the result */
    QM_EACH_ITEM (qm_mover, v, b->movers) {
        if (!is_active(v))
            continue;
        if (why != NULL)
            v->error = g_error_copy(why);
        if (why != NULL || !qm__mover_step(v, &v->error))
            qm__mover_end(v);
    }
}

/* Pacemaker has no news during a copy. */
static bool
is_poll_due(const batch *b)
{
    QM_EACH_ITEM (const qm_mover, v, b->movers)
        if (v->stage == QM_STAGE_FOLLOWED &&
            (v->cancelled != NULL ||
             !qm__stall_watch_is_copying(&v->stall, qm__mover_reports(v))))
            return qm__passed(b->poll_at);
    return false;
}

static void
poll_if_due(batch *b)
{
    if (has_landed(b))
        qm__cluster_await_news(INT64_MAX);
    else if (!is_poll_due(b))
        return;
    QM_EACH_ITEM (qm_mover, v, b->movers)
        if (v->stage == QM_STAGE_FOLLOWED &&
            (!qm__mover_poll(v, &v->error) ||
             v->result->outcome != QM_MOVE_UNKNOWN))
            qm__mover_end(v);
    b->poll_at = qm__deadline_in(POLL_EVERY + b->slowness);
}

/* --- the batch ----------------------------------------------------------- */

/* It makes requests to other nodes, so it goes last and alone. */
static void
move_blind(batch *b, qm_mover *v)
{
    g_clear_pointer(&b->peer, qm__peer_close);
    if (qm__move_admit(v, false, &v->error) &&
        v->result->outcome != QM_MOVE_UNNEEDED)
        (void) qm__move_with_storage(&b->waves, v, &v->error);
    qm__mover_end(v);
}

static void
prepare(void *state)
{
    batch *b = state;

    if (count(b, QM_STAGE_BLIND) + count(b, QM_STAGE_ENDED) == b->movers->len)
        QM_EACH_ITEM (qm_mover, v, b->movers)
            if (v->stage == QM_STAGE_BLIND) {
                move_blind(b, v);
                return;
            }
    if (b->peer != NULL)
        receive(b);
    if (!has_landed(b))
        begin_more(b);
}

/* After a wave, one read of the status serves its VMs and the next ones. */
static void
watch(void *state)
{
    g_autoptr(qm_read_cache) cache = NULL;

    prepare(state);
    cache = qm__read_cache_begin();
    poll_if_due(state);
    begin_more(state);
}

static qm_batch_counts
count_all(const void *b)
{
    return (qm_batch_counts){.queued = count(b, QM_STAGE_QUEUED) +
                                       count(b, QM_STAGE_BLIND),
                             .preparing = count(b, QM_STAGE_PRECOPY),
                             .ready = count(b, QM_STAGE_READY),
                             .committed = count(b, QM_STAGE_FOLLOWED),
                             .ended = count(b, QM_STAGE_ENDED)};
}

static const qm_batch_ops steps = {.count = count_all,
                                   .prepare = prepare,
                                   .is_due = is_due,
                                   .commit = commit,
                                   .watch = watch};

static void
find_all(batch *b, qm_cluster **cluster)
{
    g_autoptr(qm_read_cache) cache = qm__read_cache_begin();

    QM_EACH_ITEM (qm_mover, v, b->movers) {
        if (!qm__move_find(v, &v->error) ||
            (*cluster == NULL &&
             !qm__cluster_open(qm__op_deadline(b->ctx), cluster, &v->error)))
            qm__mover_end(v);
        v->cluster = *cluster;
    }
    begin_more(b);
}

static void
run(batch *b)
{
    g_autoptr(qm_cluster) cluster = NULL;
    bool failed = false, draining = true;

    find_all(b, &cluster);
    qm__batch_run(b->ctx, &steps, b);
    g_clear_pointer(&b->peer, qm__peer_close);
    QM_EACH_ITEM (qm_mover, v, b->movers) {
        failed |= v->result->outcome == QM_MOVE_NOT_ARRIVED;
        draining &= v->request->draining;
    }
    if (failed || !draining)
        qm__waves_release(&b->waves);
    if (failed) /* or quickmigd does, later */
        (void) qm__probe_duplicates_settle(qm__deadline_in(SETTLE), NULL);
}

void
qm__op_move_all(const qm_op_context *ctx, GArray *moves, unsigned parallel)
{
    g_autoptr(GArray) movers = g_array_new(FALSE, FALSE, sizeof(qm_mover));
    g_autoptr(GArray) reports = qm__migrations_new();
    batch b = {.ctx = ctx,
               .parallel = parallel > 0 ? parallel : QM_TURNS,
               .movers = movers,
               .waves = {.ctx = ctx, .movers = movers},
               .reports = reports};

    QM_EACH_ITEM (qm_move, m, moves) {
        const qm_mover v = {.ctx = ctx,
                            .request = &m->request,
                            .result = &m->result,
                            .moves = reports,
                            .single = moves->len == 1};

        g_array_append_val(movers, v);
    }
    run(&b);
    for (guint i = 0; i < moves->len; i++) {
        qm_mover *v = &g_array_index(movers, qm_mover, i);

        if (v->stage != QM_STAGE_ENDED)
            g_set_error(&v->error, QM_ERROR, QM_ERROR_CANCELLED, "interrupted");
        g_array_index(moves, qm_move, i).error = v->error;
        g_clear_pointer(&v->carriers, g_ptr_array_unref);
        qm__vm_ref_free(v->target);
        qm__boot_watch_clear(&v->boots);
    }
    g_free(b.waves.conditions);
}

bool
qm__op_move(const qm_op_context *ctx, const qm_move_request *request,
            qm_move_result *ret, GError **error)
{
    g_autoptr(GArray) moves = g_array_new(FALSE, TRUE, sizeof(qm_move));
    qm_move *m = &g_array_index(g_array_set_size(moves, 1), qm_move, 0);

    m->request = *request;
    qm__op_move_all(ctx, moves, 1);
    *ret = m->result;
    return m->error == NULL || qm__propagate(error, &m->error);
}

bool
qm__move_is_refused(const qm_move_result *result)
{
    return result->outcome == QM_MOVE_HARMFUL ||
           result->outcome == QM_MOVE_IMPOSSIBLE;
}

void
qm__move_result_clear(qm_move_result *result)
{
    g_clear_pointer(&result->vm, g_free);
    g_clear_pointer(&result->node, g_free);
    g_clear_pointer(&result->effects, g_ptr_array_unref);
}

static void
clear_move(gpointer data)
{
    qm_move *m = data;

    qm__move_result_clear(&m->result);
    g_clear_error(&m->error);
}

GArray *
qm__batch_new(void)
{
    return qm__items_new(sizeof(qm_move), clear_move);
}

void
qm__batch_add(GArray *moves, const qm_move_request *each, const char *vm,
              const char *node)
{
    qm_move m = {.request = *each};

    m.request.vm = vm;
    m.request.node = node;
    g_array_append_val(moves, m);
}

unsigned
qm__batch_moved(const GArray *moves)
{
    unsigned moved = 0;

    QM_EACH_ITEM (const qm_move, m, moves)
        moved += m->error == NULL;
    return moved;
}
