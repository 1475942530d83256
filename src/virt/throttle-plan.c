/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Each pass leaves dirty rate ÷ bandwidth of the one before.  The dirty rate is
 * taken to follow the guest's CPU time.  Where it does not, as when a small
 * working set is rewritten many times a pass, the next pass corrects the share.
 */
#include "config.h"
#include <glib.h>
#include "base/timeouts.h"
#include "throttle-plan.h"
#include "throttle.h"

/* What a pass leaves of the one before: */
#define RATIO_TOLERATED 0.7 /* without a throttle */
#define RATIO_GOAL      0.25
#define RATIO_MIN       0.05
#define SPARE           3 /* times the next pass is kept free in the budget */
/* Of the budget after the first pass, this much may be dirty by then. */
#define FIRST_PASS_SHARE 0.6
/* A working set may stop growing: a sample predicts so many times its length.
 */
#define HORIZON 8

uint64_t
qm__throttle_goal(const qm_throttle_load *load)
{
    double bandwidth = (double) load->bandwidth;
    double remaining = (double) MAX(load->remaining, 1);
    double fits = ((double) load->budget - remaining) / (SPARE * remaining);
    double ratio = (double) load->dirty_rate / MAX(bandwidth, 1);

    if (load->bandwidth == 0 ||
        ratio <= CLAMP(fits, RATIO_MIN, RATIO_TOLERATED))
        return 0;
    return MAX((uint64_t) (bandwidth * CLAMP(fits, RATIO_MIN, RATIO_GOAL)), 1);
}

/* Waiting for the end of this pass is better for the guest, unless so much is
 * dirty by then that the next one would not fit. */
uint64_t
qm__throttle_first_goal(const qm_throttle_load *load, uint64_t total,
                        int64_t elapsed, unsigned seconds)
{
    double rate = (double) load->dirty_rate, past = (double) elapsed / QM_S;
    double allowed, left, time, goal;

    if (load->bandwidth == 0 || load->remaining == 0 ||
        load->budget <= load->remaining)
        return 0;
    allowed = FIRST_PASS_SHARE * (double) (load->budget - load->remaining);
    left = (double) load->remaining / (double) load->bandwidth;
    time = past + left;
    if (seconds < QM_SAMPLE_MAX)
        time = MIN(time, HORIZON * seconds);
    if (MIN(rate * time, (double) total) <= allowed)
        return 0;
    goal = MAX((allowed - rate * past) / left,
               RATIO_MIN * (double) load->bandwidth);
    return goal < rate ? MAX((uint64_t) goal, 1) : 0;
}

unsigned
qm__throttle_share(unsigned usage, uint64_t dirty_rate, uint64_t goal,
                   unsigned max_percent)
{
    double share = usage * (double) goal / (double) MAX(dirty_rate, goal);

    return MAX((unsigned) share, QM_SHARE_ALL / 100 * (100 - max_percent));
}

unsigned
qm__throttle_percent(unsigned share)
{
    return (QM_SHARE_ALL - share) * 100 / QM_SHARE_ALL;
}
