/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <sched.h>
#include <stdlib.h>
#include <sys/types.h>
#include <glib.h>
#include "each.h"
#include "urgent.h"

#define THREADS "/proc/self/task"

static gint urgent; /* atomic */

/* Real-time, with the lowest priority there: corosync stays in front.  0: the
 * calling thread.  Whoever has chosen another policy for it knows why. */
static void
go_first(pid_t thread)
{
    const struct sched_param first = {.sched_priority = 1};

    if (sched_getscheduler(thread) == SCHED_OTHER)
        (void) sched_setscheduler(thread, SCHED_RR | SCHED_RESET_ON_FORK,
                                  &first);
}

static void
go_as_usual(pid_t thread)
{
    const struct sched_param usual = {0};

    if (sched_getscheduler(thread) == (SCHED_RR | SCHED_RESET_ON_FORK))
        (void) sched_setscheduler(thread, SCHED_OTHER, &usual);
}

static void
each_thread(void (*set)(pid_t thread))
{
    QM_EACH_FILE (name, THREADS)
        set((pid_t) strtol(name, NULL, 10));
}

void
qm__urgent_begin(void)
{
    if (g_atomic_int_compare_and_exchange(&urgent, 0, 1))
        each_thread(go_first);
}

void
qm__urgent_end(void)
{
    if (g_atomic_int_compare_and_exchange(&urgent, 1, 0))
        each_thread(go_as_usual);
}

void
qm__urgent_join(void)
{
    if (g_atomic_int_get(&urgent) != 0)
        go_first(0);
}

void
qm__urgent_leave(void)
{
    go_as_usual(0);
}

void
qm__urgent_extend(pid_t helper, bool *is_urgent)
{
    bool now = g_atomic_int_get(&urgent) != 0;

    if (now != *is_urgent)
        (now ? go_first : go_as_usual)(helper);
    *is_urgent = now;
}
