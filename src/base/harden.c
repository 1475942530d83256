/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Secrets of CHAP and of encrypted images, and parts of a guest's memory, pass
 * through our processes: a core dump would keep them on a disk.  The limit
 * alone does not hold for dumps that the kernel pipes into a program.
 */
#include "config.h"
#include <sys/prctl.h>
#include <sys/resource.h>
#include "harden.h"

void
qm__no_dumps(void)
{
    struct rlimit none = {0, 0};

    /* Neither is needed to work, and neither can fail for root. */
    (void) setrlimit(RLIMIT_CORE, &none);
    (void) prctl(PR_SET_DUMPABLE, 0);
}

/* Without the right to raise the hard limit, that is the most.  True: it was
 * tiny. */
static bool
lift(int resource, rlim_t enough)
{
    struct rlimit l;
    rlim_t was;

    if (getrlimit(resource, &l) != 0 || l.rlim_cur >= enough)
        return false;
    was = l.rlim_cur;
    l.rlim_cur = l.rlim_max < enough ? l.rlim_max : enough;
    (void) setrlimit(resource, &l);
    if (l.rlim_max < enough)
        (void) setrlimit(resource, &(struct rlimit){enough, enough});
    return was < 128;
}

bool
qm__lift_limits(void)
{
    (void) lift(RLIMIT_FSIZE, RLIM_INFINITY);
    (void) lift(RLIMIT_AS, RLIM_INFINITY);
    (void) lift(RLIMIT_DATA, RLIM_INFINITY);
    (void) lift(RLIMIT_CPU, RLIM_INFINITY);
    return lift(RLIMIT_NOFILE, 1024);
}
