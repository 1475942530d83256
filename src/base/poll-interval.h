/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_POLL_INTERVAL_H
#define QM_POLL_INTERVAL_H

/*
 * Intervals for polling while a migrating guest is paused.  The poller runs at
 * real-time priority, so on a slow host or server fixed ones would delay what
 * it waits for.  All times are monotonic µs.
 */
#include <glib.h>
#include "timeouts.h"

/* Adds at most a sixteenth to a wait that @began then. */
static inline int64_t
qm__poll_interval(int64_t began)
{
    int64_t share = (qm__now() - began) / 16;

    return CLAMP(share, 250, 10 * QM_MS);
}

/* For a routine check that @began then and has just ended: @usual, or longer so
 * that checks take at most 2 % of the time. */
static inline int64_t
qm__check_interval(int64_t began, int64_t usual)
{
    int64_t share = (qm__now() - began) * 50;

    return CLAMP(share, usual, 2 * QM_S);
}

#endif
