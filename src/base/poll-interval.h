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

/* The same after a request that was @sent then and has just failed.  It leaves
 * the server three quarters of the time for the node that is being waited for.
 */
static inline int64_t
qm__retry_interval(int64_t began, int64_t sent)
{
    int64_t rest = (qm__now() - sent) * 3, least = qm__poll_interval(began);

    return CLAMP(rest, least, 10 * QM_MS);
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
