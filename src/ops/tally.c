/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "base/timeouts.h"
#include "tally.h"

#define EVERY        (5 * QM_S)
#define MINUTES_FROM 120 /* seconds */

qm_tally
qm__tally_new(unsigned total)
{
    return (qm_tally){
        .total = total, .began = qm__now(), .next = qm__deadline_in(EVERY)};
}

void
qm__tally_show(qm_tally *t, const qm_op_context *ctx, unsigned done)
{
    unsigned left;

    if (done <= t->shown || done >= t->total || !qm__passed(t->next))
        return;
    left =
        (unsigned) ((qm__now() - t->began) / done * (t->total - done) / QM_S) +
        1;
    qm__op_progress(ctx, "%u of %u VMs done, about %u %s left", done, t->total,
                    left < MINUTES_FROM ? left : left / 60,
                    left < MINUTES_FROM ? "s" : "min");
    t->shown = done;
    t->next = qm__deadline_in(EVERY);
}
