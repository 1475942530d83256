/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <poll.h>
#include <sys/resource.h>
#include "base/timeouts.h"
#include "watch.h"
#include "pacemaker/read-cache.h"

#define FDS_MAX 4

/* Of one CPU: three watchers stay below 5 %. */
#define SHARE         64
#define SAVED_AT_MOST (2 * QM_S)

bool
qm__watch_wait(const qm_op_context *ctx, int hangup_fd, const int *fds,
               size_t n, int64_t deadline)
{
    struct pollfd p[FDS_MAX + 2] = {
        {.fd = hangup_fd},
        {.fd = g_cancellable_get_fd(ctx->cancellable), .events = POLLIN}};
    int ms = deadline == INT64_MAX ? -1 : qm__remaining_ms(deadline);

    for (size_t i = 0; i < n && i < FDS_MAX; i++)
        p[i + 2] = (struct pollfd){.fd = fds[i], .events = POLLIN};
    (void) poll(p, (nfds_t) MIN(n, FDS_MAX) + 2,
                ms); /* a signal: as a timeout */
    qm__read_cache_flush();
    if (p[1].fd >= 0)
        g_cancellable_release_fd(ctx->cancellable);
    return p[0].revents == 0 && !qm__op_cancelled(ctx);
}

static int64_t
us(const struct timeval *t)
{
    return t->tv_sec * QM_S + t->tv_usec;
}

int64_t
qm__cpu_used(void)
{
    struct rusage own, children;

    if (getrusage(RUSAGE_SELF, &own) != 0 ||
        getrusage(RUSAGE_CHILDREN, &children) != 0)
        return 0;
    return us(&own.ru_utime) + us(&own.ru_stime) + us(&children.ru_utime) +
           us(&children.ru_stime);
}

int64_t
qm__cpu_budget_next(qm_cpu_budget *t)
{
    int64_t now = qm__now(), all = qm__cpu_used();

    if (t->at == 0)
        t->saved = SAVED_AT_MOST; /* the first time costs nothing */
    else
        t->saved = MIN(t->saved + (now - t->at) / SHARE - (all - t->used),
                       SAVED_AT_MOST);
    t->at = now;
    t->used = all;
    return t->saved > 0 ? now : now - t->saved * SHARE;
}
