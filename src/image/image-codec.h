/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_IMAGE_CODEC_H
#define QM_IMAGE_CODEC_H

/*
 * Chooses zstd's level from what a stream waits for: a higher one while the
 * storage is the limit and the CPU has time for it, and a lower one, or none,
 * while compression is the limit.  Pure arithmetic: the writer measures.
 */
#include <stdint.h>

#define QM_CODEC_ROUND 16 /* chunks */

typedef struct {
    uint64_t raw, stored; /* bytes */
    int64_t elapsed;      /* µs */
    int64_t waited;       /* µs of it in which the storage was behind */
    int64_t compressing;  /* µs of it */
    unsigned chunks;
} qm_codec_round;

/* Zeroed. */
typedef struct {
    int step;             /* on the scale of levels; 0 is level 1 */
    int last_step;        /* that of the last round, */
    double last_speed;    /* and its bytes/µs */
    unsigned rest;        /* rounds before the next step */
    unsigned backoff;     /* the last such rest */
    bool link_full;       /* the storage was the limit in the last round */
    unsigned full_lately; /* rounds for which that is remembered */
} qm_codec_choice;

/* For the next chunks; 0: no compression. */
int qm__codec_level(const qm_codec_choice *c);
/* After a whole round. */
void qm__codec_judge(qm_codec_choice *c, const qm_codec_round *round);

#endif
