/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <glib.h>
#include "image-codec.h"

#define DEFAULT     3 /* in levels[] */
#define BACKOFF_MAX 32

/* Each takes up to twice the CPU time of the one before. */
static const int levels[] = {0, -7, -3, 1, 2, 3, 6};

int
qm__codec_level(const qm_codec_choice *c)
{
    return levels[DEFAULT + c->step];
}

void
qm__codec_judge(qm_codec_choice *c, const qm_codec_round *r)
{
    bool on = qm__codec_level(c) != 0;
    bool in_vain = on && r->stored > r->raw - r->raw / 16;
    bool cpu_bound =
        r->waited < r->elapsed / 16 && r->compressing > r->elapsed / 3 * 2;

    c->link_full = r->waited > r->elapsed / 4;
    if (on && (cpu_bound || (in_vain && !c->link_full))) {
        c->step = in_vain ? -DEFAULT : c->step - 1;
        c->rest = c->backoff = CLAMP(2 * c->backoff, 1, BACKOFF_MAX);
    } else if (c->rest > 0) {
        c->rest--;
    } else if (c->link_full && !in_vain && r->waited > r->compressing &&
               DEFAULT + c->step + 1 < (int) G_N_ELEMENTS(levels)) {
        c->step++;
    }
}
