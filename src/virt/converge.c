/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <glib.h>
#include "converge.h"
#include "base/timeouts.h"
#include "throttle-plan.h"
#include "throttle.h"

#define ENOUGH      10  /* a pass helps when it leaves a tenth less */
#define VAIN_MAX    3   /* passes at the limit that do not help */
#define HANDOVER_MS 100 /* flushes, commit and takeover */
#define OVERHEAD    64  /* one part: headers of pages and chunks */
#define SURGE       2   /* a guest may write so many times as much as before */
#define ROOM_MARGIN (UINT64_C(16) << 20) /* bytes: devices, padding */
#define WINDOW      (500 * QM_MS) /* over which the bandwidth is measured */
/* Of what goes out in a second: */
#define SLOW_LEFT   10 /* with one part of it left the copy slows down */
#define SLOW_SPEED  4  /* to one part of it, */
#define SLOW_WRITES 16 /* if the guest writes no more than this part, */
#define LINK_WRITES 5  /* or this one on a slow link; */
#define SLOW_LEAD   3  /* but it stays so many times as fast as the guest */
#define SLOW_PASSES 5  /* then it was no good idea */
#define SLOW_MIN    (UINT64_C(4) << 20) /* bytes/s */
/* Bytes/s.  A faster link empties its buffers within a few ms. */
#define SLOW_LINK (UINT64_C(200) << 20)

uint64_t
qm__speed_min(uint64_t a, uint64_t b)
{
    return a == 0 || (b != 0 && b < a) ? b : a;
}

/* What may have to be written if the guest is suspended now: the rest of this
 * pass, and what was written since it began, which QEMU will only find out at
 * its end.  The guest may write faster than in the pass before, and does so
 * until it is suspended. */
static uint64_t
may_be_left(const qm_converge *c, const qm_converge_sample *s)
{
    double seconds = (double) (s->now - c->pass_began + QM_S) / (double) QM_S;
    double written =
        SURGE * seconds *
        (double) (c->share != 0 ? MIN(s->dirty_rate, c->goal) : s->dirty_rate);

    if (s->dirty_rate == 0 || written >= (double) s->total) /* not known */
        return s->total;
    return MIN(s->total, s->remaining + (uint64_t) written);
}

static bool
is_full(const qm_converge *c, const qm_converge_sample *s)
{
    uint64_t left = may_be_left(c, s);

    return s->room < left + left / OVERHEAD + ROOM_MARGIN;
}

static qm_converge_verdict
allow(qm_converge *c, unsigned ms, const char *why, const char **ret_why)
{
    c->downtime_ms = ms;
    c->stretch = 1;
    *ret_why = why;
    return QM_CONVERGE_ALLOW;
}

static qm_converge_verdict
hurry(qm_converge *c, bool vain, const char **ret_why)
{
    c->speed = 0;
    c->stretch = 1;
    c->never_slow |= vain;
    *ret_why = vain ? "the copy does not end at limited speed"
                    : "the guest writes too much for a limited speed";
    return QM_CONVERGE_HURRY;
}

/* While it is slow the passes are not judged, and QEMU is left in peace: it is
 * about to pause the guest.  It counts at the speed that it has: what takes
 * 20 ms then takes 5 without the limit, so that it may be more when it does not
 * come to an end. */
static qm_converge_verdict
glide(qm_converge *c, const qm_converge_sample *s, const char **ret_why)
{
    uint64_t passes = s->iteration - MIN(s->iteration, c->iteration);
    unsigned stretch = passes <= 1 ? 1 : passes == 2 ? 2 : SLOW_SPEED;

    if (s->remaining > c->speed || s->dirty_rate > c->speed / 2)
        return hurry(c, false, ret_why);
    if (passes > SLOW_PASSES)
        return hurry(c, true, ret_why);
    if (stretch <= c->stretch)
        return QM_CONVERGE_WAIT;
    c->stretch = stretch;
    *ret_why = "the pause is shorter at full speed";
    return QM_CONVERGE_ALLOW;
}

/* --- throttling ---------------------------------------------------------- */

/* Empty memory goes out at a fraction of the bandwidth, and so does a copy that
 * is held or slowed down.  So the best window of the first pass counts. */
void
qm__converge_measure(qm_converge *c, const qm_converge_sample *s)
{
    int64_t time = s->now - c->window_began;
    uint64_t rate;

    if (c->window_began != 0 && time < WINDOW)
        return;
    if (c->window_began != 0 && s->sent > c->window_sent && c->speed == 0) {
        rate = (uint64_t) ((double) (s->sent - c->window_sent) * QM_S /
                           (double) time);
        c->bandwidth = s->iteration <= 1 || c->bandwidth == 0
                           ? MAX(c->bandwidth, rate)
                           : (3 * c->bandwidth + rate) / 4;
    }
    c->window_began = s->now;
    c->window_sent = s->sent;
}

static bool
can_throttle(const qm_converge *c)
{
    return c->limits.max_throttle > 0 && !c->limits.once &&
           (c->share == 0 ||
            qm__throttle_percent(c->share) < c->limits.max_throttle);
}

static qm_throttle_load
load_of(const qm_converge *c, const qm_converge_sample *s)
{
    uint64_t bandwidth = qm__speed_min(
        c->bandwidth != 0 ? c->bandwidth : s->rate, c->limits.max_speed);
    double time = (double) MAX(c->limits.until - s->now, 0) / QM_S;

    return (qm_throttle_load){
        .bandwidth = bandwidth,
        .remaining = s->remaining,
        .budget = (uint64_t) MIN((double) MIN(s->room, INT64_MAX / 2),
                                 time * (double) bandwidth)};
}

static qm_converge_verdict
throttle(qm_converge *c, const qm_converge_sample *s, uint64_t dirty_rate,
         uint64_t goal)
{
    unsigned allowed = c->share != 0 ? c->share : QM_SHARE_ALL;

    c->share =
        qm__throttle_share(s->usage != 0 ? MIN(s->usage, allowed) : allowed,
                           dirty_rate, goal, c->limits.max_throttle);
    c->goal = goal;
    return QM_CONVERGE_THROTTLE;
}

qm_converge_verdict
qm__converge_sampled(qm_converge *c, const qm_converge_sample *s,
                     uint64_t dirty_rate, unsigned seconds,
                     const char **ret_why)
{
    qm_throttle_load load = load_of(c, s);
    uint64_t goal;

    load.dirty_rate = dirty_rate;
    goal = qm__throttle_first_goal(&load, s->total, s->elapsed, seconds);
    if (goal == 0 || !can_throttle(c))
        return QM_CONVERGE_WAIT;
    *ret_why = "the next pass would need too much space or time";
    return throttle(c, s, dirty_rate, goal);
}

/* The handover adds to QEMU's pause.  As long as the guest can be throttled
 * instead, it gets half of the limit. */
static unsigned
longest_pause(const qm_converge *c)
{
    unsigned limit = c->limits.downtime_limit_ms;

    return can_throttle(c) ? limit / 2 : limit - MIN(limit / 2, HANDOVER_MS);
}

/* The first pass also waits for the destination's QEMU and for Pacemaker, and
 * the guest dirties memory meanwhile.  Later passes do not wait. */
static uint64_t
first_dirty_rate(const qm_converge_sample *s)
{
    double rate =
        (double) s->remaining * QM_S / (double) MAX(s->elapsed, QM_MS);

    return MAX((uint64_t) rate, s->sampled_rate);
}

/* @sent: in the last pass.  A page that is rewritten in one pass counts once
 * there, so the sample of one second may be closer to the truth. */
static bool
throttle_pass(qm_converge *c, const qm_converge_sample *s, uint64_t sent)
{
    qm_throttle_load load = load_of(c, s);
    uint64_t goal;

    if (!can_throttle(c) || sent == 0 ||
        (c->downtime_ms < longest_pause(c) &&
         qm__transfer_time(s->remaining, load.bandwidth) <=
             longest_pause(c) * QM_MS))
        return false;
    load.dirty_rate = (uint64_t) ((double) load.bandwidth *
                                  (double) s->remaining / (double) sent);
    if (s->iteration == 2 && c->share == 0)
        load.dirty_rate = MIN(load.dirty_rate, first_dirty_rate(s));
    goal = qm__throttle_goal(&load);
    if (goal == 0)
        return false;
    (void) throttle(
        c, s, MAX(load.dirty_rate, c->share == 0 ? s->sampled_rate : 0), goal);
    return true;
}

/* --- passes -------------------------------------------------------------- */

unsigned
qm__converge_first(const qm_converge_limits *limits)
{
    unsigned first =
        limits->first_ms != 0 ? limits->first_ms : QM_CONVERGE_FIRST_MS;

    return CLAMP(limits->downtime_limit_ms / 2, 1, first);
}

/* A new pass begins: did the last one help? */
static qm_converge_verdict
judge_pass(qm_converge *c, const qm_converge_sample *s, const char **ret_why)
{
    bool first = c->iteration <= 1;
    bool helped = s->remaining < c->remaining - c->remaining / ENOUGH;
    /* Several passes may have begun since the last look. */
    uint64_t begun = s->sent - MIN(s->sent, c->sent);
    uint64_t sent = begun / MAX(s->iteration - MAX(c->iteration, 1), 1);

    c->iteration = s->iteration;
    c->remaining = s->remaining;
    c->sent = s->iteration > 1 ? s->sent : 0;
    if (s->iteration > 1 && throttle_pass(c, s, sent)) {
        *ret_why = "it dirties memory faster than that can be copied";
        return QM_CONVERGE_THROTTLE;
    }
    if (first || helped)
        return QM_CONVERGE_WAIT;
    if (c->downtime_ms < longest_pause(c))
        return allow(c, MIN(2 * c->downtime_ms, longest_pause(c)),
                     "the guest writes as fast as its memory is copied",
                     ret_why);
    if (can_throttle(c) || ++c->in_vain < VAIN_MAX)
        return QM_CONVERGE_WAIT;
    if (c->limits.max_speed != 0) {
        c->limits.max_speed = 0;
        c->unlimited = true;
        c->in_vain = 0;
        *ret_why = "it does not converge within the bandwidth limit";
        return QM_CONVERGE_HURRY;
    }
    *ret_why = "it does not converge within downtime_limit";
    return QM_CONVERGE_SUSPEND;
}

qm_converge_verdict
qm__converge(qm_converge *c, const qm_converge_sample *s, const char **ret_why)
{
    *ret_why = NULL;
    if (s->iteration != c->pass) {
        c->pass = s->iteration;
        c->pass_began = s->now;
    }
    if (s->now >= c->limits.until) {
        *ret_why = "the time for copying is over";
        return QM_CONVERGE_SUSPEND;
    }
    if (c->limits.once && s->iteration > 1) {
        *ret_why = "its memory has been copied once";
        return QM_CONVERGE_SUSPEND;
    }
    if (c->downtime_ms != 0 && s->iteration > 1 && is_full(c, s)) {
        *ret_why = "the vault is nearly full";
        return QM_CONVERGE_SUSPEND;
    }
    if (c->downtime_ms == 0)
        return allow(c, qm__converge_first(&c->limits), "to begin with",
                     ret_why);
    if (c->speed != 0)
        return glide(c, s, ret_why);
    if (s->iteration <= c->iteration)
        return QM_CONVERGE_WAIT;
    return judge_pass(c, s, ret_why);
}

uint64_t
qm__converge_slow(uint64_t rate, uint64_t remaining, uint64_t dirty_rate)
{
    uint64_t least = MAX(SLOW_LEAD * dirty_rate, SLOW_MIN);

    if (remaining > rate / SLOW_LEFT ||
        dirty_rate > rate / (rate < SLOW_LINK ? LINK_WRITES : SLOW_WRITES))
        return 0;
    return MAX(rate / SLOW_SPEED, least);
}

/* In the first pass most of a large guest's memory may be empty: hardly
 * anything goes out for it, and it is soon behind. */
uint32_t
qm__converge_pause(const qm_converge_sample *s)
{
    uint64_t passed =
        s->iteration <= 1 && s->elapsed > 0 && s->remaining < s->total
            ? (uint64_t) ((double) (s->total - s->remaining) * (double) QM_S /
                          (double) s->elapsed)
            : 0;
    int64_t us = qm__transfer_time(s->remaining, MAX(s->rate, passed));

    return us / QM_MS > UINT32_MAX ? UINT32_MAX : (uint32_t) (us / QM_MS);
}
