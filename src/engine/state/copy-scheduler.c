/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The state consists of byte-range locks on /run/quickmig/copies.lock, so it
 * needs no space, and ends with its processes.  A copy's place is its deadline.
 *
 *   0                   shared by those whose guest is paused
 *   ENDING, for place   the one that may switch over
 *   QUEUE + place       one that wants the link, from before it begins
 *   LINE + 2 × place    one that streams; with the next byte, it fills the link
 */
#include "config.h"
#include <fcntl.h>
#include <unistd.h>
#include "base/runtime.h"
#include "base/timeouts.h"
#include "copy-scheduler.h"

#define PAUSED    0
#define ENDING    1
#define PLACE_MAX (INT64_C(1) << 56)
#define QUEUE     (2 * PLACE_MAX)
#define LINE      (4 * PLACE_MAX)

#define PAUSE_AT_MOST  QM_S /* a longer one is no longer a short downtime */
#define ENDING_AT_MOST (5 * QM_S) /* for each copy that is ahead */
#define BEGIN_AT_MOST  (5 * QM_S) /* until one of those ahead streams */
#define CPUS_A_COPY    2          /* for QEMU, libvirt's helper and the agent */
#define WINDOW_NEXT    1          /* chunks: it fills gaps, and delays nobody */

/* Since when a copy has been waiting for the lock of @length bytes. */
typedef struct {
    off_t length;
    int64_t since;
} awaited;

struct qm_ticket {
    int fd;
    off_t place;
    int64_t yield_until;
    int64_t used_at;  /* when another copy was last seen to use the link */
    unsigned streams; /* that the CPUs serve at once */
    qm_copy_stage stage;
    awaited pause, ending;
};

static bool
set_lock(const qm_ticket *t, short type, off_t start, off_t length)
{
    struct flock lock = {.l_type = type, .l_start = start, .l_len = length};

    return fcntl(t->fd, F_OFD_SETLK, &lock) == 0;
}

/* Any lock of another copy in that range; l_len 0: there is none. */
static struct flock
find_lock(const qm_ticket *t, off_t start, off_t end)
{
    struct flock lock = {
        .l_type = F_WRLCK, .l_start = start, .l_len = end - start};

    if (start >= end || fcntl(t->fd, F_OFD_GETLK, &lock) != 0 ||
        lock.l_type == F_UNLCK)
        lock.l_len = 0;
    return lock;
}

qm_ticket *
qm__ticket_new(int64_t deadline, unsigned cpus)
{
    g_autofree char *path =
        g_build_filename(qm__run_dir(), "copies.lock", NULL);
    qm_ticket *t = g_new0(qm_ticket, 1);

    t->fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK,
                 0600);
    t->place = CLAMP(deadline, 1, PLACE_MAX);
    t->yield_until = deadline - qm__remaining(deadline) / 2;
    t->used_at = qm__now();
    t->streams = MAX(cpus / CPUS_A_COPY, 1);
    return t;
}

void
qm__ticket_free(qm_ticket *t)
{
    if (t != NULL && t->fd >= 0) {
        (void) set_lock(t, F_UNLCK, 0, 0); /* a forked child shares them */
        (void) close(t->fd);
    }
    g_free(t);
}

/* A lock that cannot be set only costs the copy its precedence. */
static void
publish(qm_ticket *t, qm_copy_stage stage)
{
    if (stage == t->stage)
        return;
    t->stage = stage;
    (void) set_lock(t, F_UNLCK, LINE, 0);
    if (stage < QM_COPY_ENDS)
        (void) set_lock(t, F_UNLCK, 0, stage == QM_COPY_IDLE ? LINE : QUEUE);
    while (stage == QM_COPY_BEGINS &&
           find_lock(t, QUEUE + t->place, QUEUE + t->place + 1).l_len > 0)
        t->place++;
    if (stage == QM_COPY_BEGINS)
        (void) set_lock(t, F_WRLCK, QUEUE + t->place, 1);
    if (stage == QM_COPY_PAUSES)
        (void) set_lock(t, F_RDLCK, PAUSED, 1);
    if (stage != QM_COPY_STREAMS && stage != QM_COPY_FILLS)
        return;
    while (find_lock(t, LINE + 2 * t->place, LINE + 2 * t->place + 2).l_len > 0)
        t->place++;
    (void) set_lock(t, F_WRLCK, LINE + 2 * t->place,
                    stage == QM_COPY_FILLS ? 2 : 1);
}

/* Does another copy have the lock at @start, and not for too long yet? */
static bool
must_await(const qm_ticket *t, off_t start, awaited *a, int64_t at_most)
{
    off_t length = find_lock(t, start, start + 1).l_len;

    if (length != a->length)
        *a = (awaited){length, qm__now()};
    return length > 0 && !qm__passed(a->since + at_most);
}

/* The copies in that part of the line.  Sets *@full if one fills the link. */
static unsigned
count_line(const qm_ticket *t, off_t start, off_t end, bool *full)
{
    struct flock lock = find_lock(t, start, end);

    if (lock.l_len == 0)
        return 0;
    *full |= lock.l_len > 1;
    return 1 + count_line(t, start, lock.l_start, full) +
           count_line(t, lock.l_start + lock.l_len, end, full);
}

static unsigned
window_in_line(const qm_ticket *t, bool ending)
{
    bool full = false;
    unsigned ahead = count_line(t, LINE, LINE + 2 * t->place, &full);
    unsigned streams = full ? 1 : t->streams;

    if (ending) /* its QEMU and libvirt must not wait for a CPU */
        return ahead == 0 && t->streams > 1 ? WINDOW_NEXT : 0;
    if (ahead < streams)
        return QM_WINDOW_ANY;
    return ahead == streams ? WINDOW_NEXT : 0;
}

bool
qm__ticket_may_begin(qm_ticket *t)
{
    bool full = false;

    publish(t, QM_COPY_BEGINS);
    if (count_line(t, LINE, LINE + 2 * PLACE_MAX, &full) > 0 ||
        find_lock(t, PAUSED, QUEUE).l_len > 0)
        t->used_at = qm__now();
    return qm__passed(MIN(t->yield_until, t->used_at + BEGIN_AT_MOST)) ||
           count_line(t, QUEUE, QUEUE + t->place, &(bool){false}) <=
               (full ? 1 : t->streams);
}

unsigned
qm__ticket_window(qm_ticket *t, qm_copy_stage stage)
{
    bool ending;

    publish(t, stage);
    if (stage >= QM_COPY_ENDS && set_lock(t, F_WRLCK, ENDING, t->place))
        return QM_WINDOW_ANY;
    if (stage == QM_COPY_PAUSES || qm__passed(t->yield_until))
        return QM_WINDOW_ANY;
    ending = must_await(t, ENDING, &t->ending, ENDING_AT_MOST);
    if (must_await(t, PAUSED, &t->pause, PAUSE_AT_MOST))
        return 0;
    if (stage == QM_COPY_ENDS)
        return ending ? 0 : QM_WINDOW_ANY;
    return stage == QM_COPY_IDLE ? QM_WINDOW_ANY : window_in_line(t, ending);
}
