/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Preloaded into corosync.  libqb rounds a timer's wait down to milliseconds,
 * and adds the clock's resolution.  With a nanosecond clock it therefore spins
 * before each timer, which is much of an idle node's CPU time.  The clock
 * itself stays as it is.
 */
#include <time.h>

int
clock_getres(clockid_t clock, struct timespec *resolution)
{
    (void) clock;
    *resolution = (struct timespec){.tv_nsec = 1000000};
    return 0;
}
