/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Waiting in virtual time.  Invariant: no thread sleeps with a real timeout.
 * It takes a timer of the shared page, and also waits for that timer's futex or
 * FIFO, which the simulator signals.
 */
#undef _FORTIFY_SOURCE /* its inline functions cannot be replaced */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/futex.h>
#include <poll.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
#include "page.h"
#include "wire.h"

#define FDS_MAX     64
#define POLLS_LONG  1000000 /* µs */
#define POLLS_SOME  8
#define POLLS_MANY  128
#define FINE        25000  /* µs */
#define COARSE      250000 /* µs */
#define FUTEX_WAITV 449    /* on every architecture, since Linux 5.16 */
#define WORD_32     2

typedef struct {
    int index;
    uint32_t expiries;
    int64_t length;
} timer;

/* This thread's latest series of expired timers of about one length. */
static thread_local struct {
    int64_t length, count;
} series;

static bool
continues_series(int64_t length)
{
    return length <= 2 * series.length && series.length <= 2 * length;
}

/* A thread that keeps polling is woken less often, and together with all
 * others.  That keeps long hangs cheap. */
static int64_t
granularity(int64_t length)
{
    if (!continues_series(length))
        return 1;
    if (series.count >= POLLS_MANY || series.count * length >= POLLS_LONG)
        return COARSE;
    return series.count >= POLLS_SOME ? FINE : 1;
}

static timer
timer_start(int64_t length)
{
    sim_page *page = sim_get_page();
    int64_t grain = granularity(length);
    int64_t at = (page->now + length + grain - 1) / grain * grain;

    for (int i = 0; i < SIM_TIMERS; i++) {
        timer t = {i, page->expiries[i], length};
        int64_t unused = 0;

        if (atomic_compare_exchange_strong(&page->at[i], &unused, at))
            return t;
    }
    sim_unsupported("so many timers");
    abort();
}

static bool
has_expired(const timer *t)
{
    return sim_get_page()->expiries[t->index] != t->expiries;
}

/* Returns whether it has expired. */
static bool
timer_end(const timer *t)
{
    if (!has_expired(t)) {
        sim_get_page()->at[t->index] = 0;
        return false;
    }
    series.count = continues_series(t->length) ? series.count + 1 : 1;
    series.length = t->length;
    return true;
}

static int64_t
microseconds(const struct timespec *t)
{
    return (t->tv_sec < INT32_MAX ? t->tv_sec : INT32_MAX) * INT64_C(1000000) +
           (t->tv_nsec + 999) / 1000;
}

static int
wait_for_futex(uint32_t *word, uint32_t value, const struct timespec *timeout)
{
    timer t = timer_start(microseconds(timeout));
    struct {
        uint64_t value, address;
        uint32_t flags, reserved;
    } both[] = {
        {value, (uintptr_t) word, WORD_32 | FUTEX_PRIVATE_FLAG, 0},
        {t.expiries, (uintptr_t) &sim_get_page()->expiries[t.index], WORD_32,
         0},
    };
    long woken = REAL(syscall)(FUTEX_WAITV, both, 2, 0, NULL, 0);

    if (!timer_end(&t))
        return woken < 0 ? -1 : 0;
    errno = ETIMEDOUT;
    return -1;
}

/* GLib waits for its conditions this way. */
long
syscall(long number, ...)
{
    va_list list;
    long a[6];

    va_start(list, number);
    for (int i = 0; i < 6; i++)
        a[i] = va_arg(list, long);
    va_end(list);
    if (number == SYS_clone) /* nothing else is forked this way */
        sim_get_page()->io_helpers++;
    if (number == SYS_futex && (int) a[1] == FUTEX_WAIT_PRIVATE && a[3] != 0)
        return wait_for_futex((uint32_t *) a[0], (uint32_t) a[2],
                              (const struct timespec *) a[3]);
    return REAL(syscall)(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}

int
nanosleep(const struct timespec *length, struct timespec *ret_left)
{
    timer t = timer_start(microseconds(length));

    while (!has_expired(&t))
        (void) syscall(SYS_futex, &sim_get_page()->expiries[t.index],
                       FUTEX_WAIT, t.expiries, NULL);
    (void) timer_end(&t);
    return 0;
}

static int
real_poll(struct pollfd *fds, nfds_t n, bool wait, const sigset_t *mask)
{
    struct timespec zero = {0};

    return (int) syscall(SYS_ppoll, fds, n, wait ? NULL : &zero, mask, 8L);
}

int
ppoll(struct pollfd *fds, nfds_t n, const struct timespec *timeout,
      const sigset_t *mask)
{
    int ready = real_poll(fds, n, timeout == NULL, mask);
    struct pollfd all[FDS_MAX + 1];
    char path[32], byte;
    timer t;

    if (ready != 0 || timeout == NULL || microseconds(timeout) == 0)
        return ready;
    if (n > FDS_MAX)
        sim_unsupported("so many descriptors");
    t = timer_start(microseconds(timeout));
    (void) sprintf(path, SIM_DIR "/timers/%d", t.index);
    for (nfds_t i = 0; i < n; i++)
        all[i] = fds[i];
    all[n].events = POLLIN;
    all[n].fd = SPARE_FD(
        syscall(SYS_openat, AT_FDCWD, path, O_RDWR | O_NONBLOCK | O_CLOEXEC));
    while (ready == 0 && !has_expired(&t)) {
        ready = real_poll(all, n + 1, true, mask) < 0
                    ? -1
                    : real_poll(fds, n, false, mask);
        if (ready == 0) /* it may be left from an earlier timer */
            (void) !read(all[n].fd, &byte, 1);
    }
    (void) close(all[n].fd);
    (void) timer_end(&t);
    return ready;
}

int
poll(struct pollfd *fds, nfds_t n, int ms)
{
    struct timespec timeout = {ms / 1000, ms % 1000 * 1000000L};

    return ppoll(fds, n, ms < 0 ? NULL : &timeout, NULL);
}

int __poll_chk(struct pollfd *fds, nfds_t n, int ms, size_t size);

int
__poll_chk(struct pollfd *fds, nfds_t n, int ms, size_t size)
{
    return poll(fds, n, ms);
}

unsigned
alarm(unsigned seconds)
{
    (void) sim_status(FIELDS("sim.alarm", NUMBER(seconds)));
    return 0;
}

/* A socket's timeout would be in real time, so there is none. */
int
setsockopt(int fd, int level, int name, const void *value, socklen_t size)
{
    if (level == SOL_SOCKET && (name == SO_RCVTIMEO || name == SO_SNDTIMEO))
        return 0;
    return REAL(setsockopt)(fd, level, name, value, size);
}
