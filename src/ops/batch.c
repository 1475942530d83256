/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: one wave at a time.  Pacemaker begins nothing new while actions
 * run, and another update would only abort their transition.
 */
#include "config.h"
#include "base/timeouts.h"
#include "batch.h"

#define SHOW_EVERY   (5 * QM_S)
#define MINUTES_FROM 120 /* seconds */

typedef struct {
    const qm_op_context *ctx;
    const qm_batch_ops *ops;
    void *state;
    qm_batch_counts now;
    unsigned total, shown;
    int64_t began, show_at;
} batch;

static void
recount(batch *b)
{
    qm_batch_counts n = b->ops->count(b->state);

    b->total = n.queued + n.preparing + n.ready + n.committed + n.ended;
    if (qm__op_cancelled(b->ctx))
        n.queued = 0;
    b->now = n;
}

static void
run_step(batch *b, void (*step)(void *))
{
    step(b->state);
    recount(b);
}

static bool
has_unprepared(const batch *b)
{
    return b->now.queued + b->now.preparing > 0;
}

static bool
is_wave_due(const batch *b)
{
    return b->now.ready > 0 && b->now.committed == 0 &&
           (!has_unprepared(b) || b->ops->is_due(b->state));
}

static void
show_progress(batch *b)
{
    unsigned done = b->now.ended, left;

    if (done <= b->shown || done >= b->total || !qm__passed(b->show_at))
        return;
    left = 1 + (unsigned) ((qm__now() - b->began) / done * (b->total - done) /
                           QM_S);
    qm__op_progress(b->ctx, "%u of %u VMs done, about %u %s left", done,
                    b->total, left < MINUTES_FROM ? left : left / 60,
                    left < MINUTES_FROM ? "s" : "min");
    b->shown = done;
    b->show_at = qm__deadline_in(SHOW_EVERY);
}

void
qm__batch_run(const qm_op_context *ctx, const qm_batch_ops *ops, void *state)
{
    batch b = {.ctx = ctx,
               .ops = ops,
               .state = state,
               .began = qm__now(),
               .show_at = qm__deadline_in(SHOW_EVERY)};

    recount(&b);
    while (has_unprepared(&b) || b.now.ready + b.now.committed > 0) {
        if (is_wave_due(&b))
            run_step(&b, ops->commit);
        else if (b.now.committed > 0)
            run_step(&b, ops->watch);
        else
            run_step(&b, ops->prepare);
        show_progress(&b);
    }
}
