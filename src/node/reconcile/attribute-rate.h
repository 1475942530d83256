/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_RECONCILE_ATTRIBUTE_RATE_H
#define QM_RECONCILE_ATTRIBUTE_RATE_H

/*
 * Limits how fast a node changes its attributes.
 *
 * Each change is a CIB update, after which the DC reads the whole CIB again.
 * With hundreds in a row the scheduler does not get to run, so nothing fails
 * over, and the DC's controller exits when its requests to the CIB pile up.
 */
#include <stdbool.h>
#include <stdint.h>

typedef struct {
    unsigned changes; /* in this burst; the caller counts them */
    unsigned burst, bursts_left;
    int64_t patience; /* time left for waiting, µs */
    bool deferred;    /* a change was left to the next check */
} qm_attr_rate;

/* For one periodic check, in a cluster of that many @nodes. */
qm_attr_rate qm__attr_rate_new(unsigned nodes);
/* Call it before each change.  After a burst it
 * waits for the DC to catch up.  False: leave the rest to the next check. */
bool qm__attr_rate_allows(qm_attr_rate *pace, int64_t deadline);

#endif
