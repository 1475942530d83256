/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Reading the virtual clock.  Pacemaker's tools get only this part.
 */
#include "config.h"
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>
#include "page.h"
#include "wire.h"

sim_page *
sim_get_page(void)
{
    static sim_page *page;

    if (page == NULL) {
        int fd =
            SPARE_FD(syscall(SYS_openat, AT_FDCWD, SIM_DIR "/page", O_RDWR));

        page =
            mmap(NULL, sizeof *page, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        if (page == MAP_FAILED)
            abort();
        (void) close(fd);
    }
    return page;
}

static int64_t
skew(const sim_page *page)
{
    const char *node = getenv("SIM_NODE_ID");

    return node != NULL ? page->skew[strtol(node, NULL, 10)] * 1000000 : 0;
}

int
clock_gettime(clockid_t clock, struct timespec *ret)
{
    const sim_page *page = sim_get_page();
    bool wall = clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE;
    int64_t us = page->now + (wall ? page->epoch + skew(page) : 0);

    *ret = (struct timespec){us / 1000000, us % 1000000 * 1000};
    return 0;
}

int
gettimeofday(struct timeval *ret, void *zone)
{
    struct timespec now;

    (void) clock_gettime(CLOCK_REALTIME, &now);
    TIMESPEC_TO_TIMEVAL(ret, &now);
    return 0;
}

time_t
time(time_t *ret)
{
    struct timespec now;

    (void) clock_gettime(CLOCK_REALTIME, &now);
    if (ret != NULL)
        *ret = now.tv_sec;
    return now.tv_sec;
}
