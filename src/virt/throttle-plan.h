/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_THROTTLE_PLAN_H
#define QM_THROTTLE_PLAN_H

/*
 * How much CPU time a guest may use so that the copy of its memory converges.
 * Pure.  Rates are in bytes/s, shares as in throttle.h.
 */
#include <stdint.h>

typedef struct {
    uint64_t bandwidth;
    uint64_t dirty_rate;
    uint64_t remaining; /* bytes of this pass */
    uint64_t budget;    /* bytes that the vault and the time still allow */
} qm_throttle_load;

/* These return the dirty rate that the guest should be held to; 0: it needs no
 * further limit. */

/* At the start of a later pass. */
uint64_t qm__throttle_goal(const qm_throttle_load *load);
/* During the first pass, which began @elapsed µs ago.  The dirty rate was
 * sampled over @seconds.  @total: the guest's memory. */
uint64_t qm__throttle_first_goal(const qm_throttle_load *load, uint64_t total,
                                 int64_t elapsed, unsigned seconds);

/* The share that takes a guest from @dirty_rate to @goal.  @usage: what it uses
 * now.  @max_percent: the most that may be taken away. */
unsigned qm__throttle_share(unsigned usage, uint64_t dirty_rate, uint64_t goal,
                            unsigned max_percent);
/* How much a @share takes away, as QEMU counts it: 80 leaves a fifth. */
unsigned qm__throttle_percent(unsigned share);

/* The longest sample that QEMU takes, in seconds. */
#define QM_SAMPLE_MAX 60u

#endif
