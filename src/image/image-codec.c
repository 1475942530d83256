/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <glib.h>
#include "image-codec.h"

#define DEFAULT     3 /* in levels[] */
#define BACKOFF_MAX 64
/* Rounds.  Memory that compresses well leaves room on a link only for a while,
 * so that is no reason to go below the default. */
#define LATELY 8

/* Each takes up to twice the CPU time of the one before. */
static const int levels[] = {0, -7, -3, 1, 2, 3, 6};

int
qm__codec_level(const qm_codec_choice *c)
{
    return levels[DEFAULT + c->step];
}

static int
next_step(const qm_codec_choice *c, const qm_codec_round *r)
{
    bool on = qm__codec_level(c) != 0;

    if (on && r->stored > r->raw - r->raw / 16) /* in vain */
        return c->link_full ? MIN(c->step, 0) : -DEFAULT;
    if (on && r->waited < r->elapsed / 16 &&
        r->compressing > r->elapsed / 3 * 2)
        return c->step - (c->step > 0 || c->full_lately == 0);
    return c->step + (c->link_full &&
                      (c->step < 0 || r->waited > r->compressing) &&
                      DEFAULT + c->step + 1 < (int) G_N_ELEMENTS(levels));
}

/* A step that made it slower is taken back, and tried less and less often.  Up
 * to the default level, not on a full link: there the memory was the cause. */
void
qm__codec_judge(qm_codec_choice *c, const qm_codec_round *r)
{
    double speed = (double) r->raw / (double) MAX(r->elapsed, 1);
    bool full = r->waited > r->elapsed / 4;
    bool worse = c->step != c->last_step && speed < c->last_speed * 0.9 &&
                 !(full && c->step > c->last_step && c->step <= 0);

    c->link_full = full;
    c->full_lately =
        c->link_full ? LATELY : c->full_lately - (c->full_lately > 0);
    c->last_speed = speed;
    if (worse) {
        c->step = c->last_step;
        c->rest = c->backoff = CLAMP(4 * c->backoff, 4, BACKOFF_MAX);
        return;
    }
    c->last_step = c->step;
    if (c->rest > 0)
        c->rest--;
    else
        c->step = next_step(c, r);
}
