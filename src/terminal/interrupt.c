/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A terminal tells all programs in front of it, and one that has begun others
 * tells them, too: so only what is typed counts more than once.
 */
#include "config.h"
#include <signal.h>
#include <glib.h>
#include "interrupt.h"

static volatile sig_atomic_t typed, told;

static void
on_typed(int number)
{
    typed++;
}

static void
on_told(int number)
{
    told = 1;
}

bool
cli_interrupt_outlives(void)
{
    struct sigaction now;

    return sigaction(SIGHUP, NULL, &now) == 0 && now.sa_handler == SIG_IGN;
}

void
cli_interrupt_mind(void)
{
    struct sigaction type = {.sa_handler = on_typed};
    struct sigaction tell = {.sa_handler = on_told};

    (void) sigaction(SIGINT, &type, NULL);
    (void) sigaction(SIGTERM, &tell, NULL);
    if (!cli_interrupt_outlives())
        (void) sigaction(SIGHUP, &tell, NULL);
    (void) signal(SIGPIPE, SIG_IGN);
}

unsigned
cli_interrupted(void)
{
    return (unsigned) MAX(typed, told);
}
