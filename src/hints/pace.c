/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <glib.h>
#include "pace.h"

/* A target may be behind by up to two of these parts of what is left: */
#define STEP_SHARE 8
#define STEP_MIN   (UINT64_C(4) << 20) /* bytes */
#define STEP_MAX   (UINT64_C(128) << 20)
#define MARKS      2 /* a second, until the end is near: two messages each */
#define LAST       (UINT64_C(8) << 20) /* with so many left it is awaited */
#define TAIL_SHARE 4 /* after that, of what is copied in a second */
#define TAIL_MIN   (UINT64_C(1) << 20)
/* The destination's QEMU is loading once more is taken than pipes hold. */
#define COLD_TAKEN (UINT64_C(6) << 20) /* bytes */

/* How much will be left at the next mark?  What is left is overestimated, so
 * the last mark may never be reached: those before it have to be close. */
static uint64_t
after(const qm_pace *p, uint64_t left)
{
    uint64_t sparse = p->raw_rate / MARKS;
    uint64_t step = MAX(CLAMP(left / STEP_SHARE, STEP_MIN, STEP_MAX),
                        left > sparse ? MIN(sparse, left - sparse) : 0);

    return left <= LAST ? 0 : left - MIN(step, left - LAST);
}

void
qm__pace_look(qm_pace *p, uint64_t left, uint64_t raw)
{
    if (left == p->left)
        return;
    if (left > p->left || p->left == UINT64_MAX) /* a new pass */
        p->next_mark = after(p, left);
    p->left = left;
    p->left_at = raw;
}

uint64_t
qm__pace_left(const qm_pace *p, uint64_t raw)
{
    uint64_t since = p->left != UINT64_MAX ? raw - p->left_at : 0;

    return p->left > since ? p->left - since : 0;
}

bool
qm__pace_is_cold(qm_pace *p, uint64_t followed)
{
    p->warm |= followed >= COLD_TAKEN;
    return !p->warm;
}

bool
qm__pace_has_come(const qm_pace *p, uint64_t followed)
{
    return p->mark != 0 && followed >= p->mark;
}

static void
set_mark(qm_pace *p, const qm_pace_sample *s)
{
    p->mark = s->landed;
    p->awaited_from = s->now + s->lag;
    p->stays = p->next_mark == LAST && !s->slow;
    p->next_mark = after(p, qm__pace_left(p, s->raw));
}

/* After the last regular mark the guest may be paused at any moment, but short
 * passes may still bring much.  Slow storage must not build up a backlog. */
static uint64_t
tail_step(const qm_pace_sample *s)
{
    return s->slow || s->rate == 0
               ? 2 * LAST
               : CLAMP(s->rate / TAIL_SHARE, TAIL_MIN, 2 * LAST);
}

static bool
is_due(const qm_pace *p, const qm_pace_sample *s)
{
    if (p->next_mark == 0)
        return s->landed >= p->mark + tail_step(s);
    return qm__pace_left(p, s->raw) <= p->next_mark;
}

/* The target has come to the last mark. */
static qm_pace_verdict
go_on(qm_pace *p, const qm_pace_sample *s, bool *ret_mark)
{
    p->stays = false;
    if (!is_due(p, s))
        return QM_PACE_GO;
    /* At the last one nothing shall be on its way. */
    if (p->next_mark == LAST && s->landed < s->written)
        return QM_PACE_FAR;
    set_mark(p, s);
    *ret_mark = true;
    return p->stays ? QM_PACE_FAR : QM_PACE_GO;
}

qm_pace_verdict
qm__pace(qm_pace *p, const qm_pace_sample *s, bool *ret_mark)
{
    *ret_mark = false;
    if (qm__pace_is_cold(p, s->followed) && s->landed >= COLD_TAKEN) {
        if (p->mark == 0) {
            set_mark(p, s);
            *ret_mark = true;
        }
        return QM_PACE_COLD;
    }
    if (p->next_mark == 0 && s->written - s->landed > tail_step(s))
        return QM_PACE_FAR;
    if (s->followed >= p->mark)
        return go_on(p, s, ret_mark);
    return p->stays || s->now > p->awaited_from || is_due(p, s) ? QM_PACE_FAR
                                                                : QM_PACE_GO;
}
