/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>
#include "base/bounded.h"
#include "base/fd.h"
#include "image-crew.h"

#define WORTH_IT                                                               \
    4 /* processors; with fewer the copy of a stream has its own               \
         source and target to share them with */
#define SIZE_MAX_AUTO 6
#define PIPE_SIZE     (1024 * 1024) /* bytes: a chunk */

unsigned
qm__crew_size_for(unsigned processors, double load)
{
    double spare = (double) processors - load - 1; /* the owner's */

    if (processors < WORTH_IT)
        return 0;
    return (unsigned) CLAMP(spare, 1, SIZE_MAX_AUTO);
}

unsigned
qm__crew_size(unsigned wanted)
{
    double load = 0;
    cpu_set_t may;

    if (wanted > 0)
        return MIN(wanted - 1, QM_CREW_MAX);
    if (sched_getaffinity(0, sizeof may, &may) < 0)
        return 0; /* more than 1024 processors: nobody knows how many are ours
                   */
    if (getloadavg(&load, 1) != 1)
        load = 0;
    return qm__crew_size_for((unsigned) CPU_COUNT(&may), load);
}

void
qm__crew_init(qm_crew *c)
{
    *c = (qm_crew){.told = -1, .stop = -1};
    g_mutex_init(&c->lock);
    g_cond_init(&c->changed);
}

void
qm__crew_clear(qm_crew *c)
{
    g_mutex_clear(&c->lock);
    g_cond_clear(&c->changed);
}

static void
close_events(qm_crew *c)
{
    if (c->told >= 0)
        (void) close(c->told);
    if (c->stop >= 0)
        (void) close(c->stop);
    c->told = c->stop = -1;
}

unsigned
qm__crew_start(qm_crew *c, unsigned threads, GThreadFunc work, void *opaque)
{
    c->ends = false;
    if (threads == 0)
        return 0;
    c->told = qm__event_new();
    c->stop = qm__event_new();
    /* SIGPIPE is blocked, too: threads look at EPIPE */
    while (c->stop >= 0 && c->told >= 0 && c->n < MIN(threads, QM_CREW_MAX)) {
        c->threads[c->n] = qm__thread_new("image", work, opaque, NULL);
        if (c->threads[c->n] == NULL)
            break;
        c->n++;
    }
    if (c->n == 0)
        close_events(c);
    return c->n;
}

void
qm__crew_end(qm_crew *c)
{
    if (c->n == 0)
        return;
    g_mutex_lock(&c->lock);
    c->ends = true;
    g_cond_broadcast(&c->changed);
    g_mutex_unlock(&c->lock);
    qm__event_set(c->stop);
    while (c->n > 0)
        (void) g_thread_join(c->threads[--c->n]);
    close_events(c);
}

void
qm__crew_tell(qm_crew *c)
{
    qm__event_set(c->told);
}

void
qm__crew_heard(qm_crew *c)
{
    qm__event_clear(c->told);
}

bool
qm__crew_await(qm_crew *c, int fd, short events)
{
    struct pollfd p[2] = {{.fd = fd, .events = events},
                          {.fd = c->stop, .events = POLLIN}};

    while (poll(p, 2, -1) < 0 && errno == EINTR)
        ;
    return p[1].revents == 0;
}

bool
qm__crew_pipe(int *ret_ends)
{
    if (pipe2(ret_ends, O_CLOEXEC | O_NONBLOCK) < 0)
        return false;
    (void) fcntl(ret_ends[1], F_SETPIPE_SZ, PIPE_SIZE); /* only for speed */
    return true;
}
