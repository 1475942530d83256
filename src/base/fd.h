/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_BASE_FD_H
#define QM_BASE_FD_H

#include <errno.h>
#include <sys/eventfd.h>
#include <unistd.h>
#include <glib.h>

/* A g_auto(qm_fd) is closed at the end of its scope, unless it is -1. */
typedef int qm_fd;

/* Keeps errno. */
static inline void
qm__fd_close(qm_fd fd)
{
    int code = errno;

    (void) close(fd); /* who needs its writes to be durable has synced them */
    errno = code;
}
G_DEFINE_AUTO_CLEANUP_FREE_FUNC(qm_fd, qm__fd_close, -1)

/* For a descriptor that blocks.  False: see errno. */
static inline bool
qm__fd_write(qm_fd fd, const void *data, size_t length)
{
    for (size_t done = 0; done < length;) {
        ssize_t n = TEMP_FAILURE_RETRY(
            write(fd, (const char *) data + done, length - done));

        if (n < 0)
            return false;
        done += (size_t) n;
    }
    return true;
}

/* Until @buf is full, or to the end.  Returns the length; -1: see errno. */
static inline ssize_t
qm__fd_read(qm_fd fd, void *buf, size_t size)
{
    size_t have = 0;
    ssize_t n = 0;

    while (have < size && (n = TEMP_FAILURE_RETRY(
                               read(fd, (char *) buf + have, size - have))) > 0)
        have += (size_t) n;
    return n < 0 ? -1 : (ssize_t) have;
}

/* An eventfd, which is readable while it is set.  -1: see errno. */
static inline qm_fd
qm__event_new(void)
{
    return eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
}

static inline void
qm__event_set(qm_fd fd)
{
    (void) eventfd_write(fd, 1); /* full: it is set already */
}

static inline void
qm__event_clear(qm_fd fd)
{
    eventfd_t count;

    (void) eventfd_read(fd, &count); /* empty: it was not set */
}

/* Empties a non-blocking inotify descriptor.  True: there was a change, or it
 * is -1. */
static inline bool
qm__inotify_drain(qm_fd fd)
{
    char buffer[4096];
    bool changed = fd < 0;

    while (read(fd, buffer, sizeof buffer) > 0)
        changed = true;
    return changed;
}

#endif
