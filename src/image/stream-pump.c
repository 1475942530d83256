/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * From an image to a libvirt that may open its file twice.
 *
 * libvirt up to 11.1 restores from a file that it opens once.  Later ones
 * first open it for header and XML only, close it, and open it again, from the
 * start.  So the beginning is kept until it is clear which kind this is: when
 * the reader goes away, the beginning is sent once more, to whoever opens the
 * path next; when it has read beyond the XML, it will stay.
 *
 * libvirt 12 reads the second time through a helper that passes on whole blocks
 * only, and starts QEMU when it has the XML.  A migration sends no memory
 * before that, so the zeros that follow the XML are extended to the end of a
 * block.
 *
 * Invariant: whoever opens the path gets the stream from its first byte, and
 * nobody waits for ever in an open of it.  Once libvirt has opened it for the
 * last time, the path stays until qm__fifo_free(): libvirt's security drivers
 * label it by name, at any time during the restore.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>
#include "stream-internal.h"
#include "base/bounded.h"
#include "base/fd.h"
#include "base/timeouts.h"

#define PIECE       (64 * 1024)
#define KEPT_MAX    (4 * 1024 * 1024) /* more XML than libvirt ever writes */
#define BLOCK       (1024 * 1024)     /* of libvirt_iohelper */
#define LOOK_AGAIN  2  /* ms, while the reader takes the last bytes */
#define START_AGAIN 10 /* ms, while QEMU starts */

typedef struct {
    char *path;
    int in;  /* the image's reader writes the other end */
    int out; /* the FIFO; -1: lost */
    int job; /* readable when libvirt's call has ended */
    int64_t deadline;
    GByteArray *sent; /* what may have to be sent again */
    bool last_open;   /* libvirt will not open the path again */
    int *reading;     /* see qm_fifo */
} pump;

static void
pump_free(pump *p)
{
    /* The path first: who opens it now finds nothing, who waits goes on. */
    if (!p->last_open) {
        qm__fifo_release(p->path);
        (void) unlink(p->path);
    }
    if (p->out >= 0)
        (void) close(p->out);
    (void) close(p->in);
    (void) close(p->job);
    g_byte_array_unref(p->sent);
    g_atomic_rc_box_release(p->reading);
    g_free(p->path);
    g_free(p);
}

static void
set_blocking(int fd)
{
    int flags = fcntl(fd, F_GETFL);

    (void) fcntl(fd, F_SETFL, flags & ~O_NONBLOCK); /* cannot fail */
}

/* Bytes of header and XML; as long as that is not known: no end. */
static uint64_t
beginning(const pump *p)
{
    uint32_t length;

    if (p->sent->len < QM_SAVE_HEADER)
        return UINT64_MAX;
    memcpy(&length, p->sent->data + QM__AT_DATA_LEN, sizeof(length));
    return QM_SAVE_HEADER + (uint64_t) length;
}

/* Of what was sent, how much was read. */
static uint64_t
consumed(const pump *p)
{
    int unread = 0;

    if (ioctl(p->out, FIONREAD, &unread) < 0)
        unread = 0;
    return p->sent->len - MIN(p->sent->len, (guint) unread);
}

static bool
is_hung_up(int fd)
{
    struct pollfd p = {.fd = fd};

    return poll(&p, 1, 0) > 0 && (p.revents & POLLERR) != 0;
}

static void
pad_beginning(pump *p)
{
    uint64_t end = beginning(p);
    guint have = p->sent->len, zeros = (BLOCK - end % BLOCK) % BLOCK;
    uint32_t length = (uint32_t) (end + zeros - QM_SAVE_HEADER);

    if (end > have)
        return;
    g_byte_array_set_size(p->sent, have + zeros);
    memmove(p->sent->data + end + zeros, p->sent->data + end, have - end);
    memset(p->sent->data + end, 0, zeros);
    memcpy(p->sent->data + QM__AT_DATA_LEN, &length, sizeof length);
}

/* The reader went away after the beginning: from the start, for the next. */
static bool
start_again(pump *p)
{
    bool ended;

    if (p->last_open)
        return false;
    (void) close(p->out);
    p->out = -1;
    if (!qm__fifo_open_writer(p->path, p->job, p->deadline, &p->out, &ended,
                              NULL))
        return false; /* libvirt's call has failed, or will */
    p->last_open = true;
    set_blocking(p->out);
    (void) fcntl(p->out, F_SETPIPE_SZ, QM__PIPE_SIZE); /* only for speed */
    pad_beginning(p);
    return qm__fd_write(p->out, p->sent->data, p->sent->len);
}

/* The stream ends before the reader has shown of which kind it is. */
static bool
finish_early(pump *p)
{
    while (!is_hung_up(p->out)) {
        struct pollfd job = {.fd = p->job, .events = POLLIN};

        if (consumed(p) == p->sent->len || qm__passed(p->deadline))
            return true; /* it waits for more: let it see the end */
        if (poll(&job, 1, LOOK_AGAIN) > 0)
            return false;
    }
    return start_again(p);
}

/* Passes on the beginning.  @ret_more: the stream goes on. */
static bool
pass_beginning(pump *p, bool *ret_more)
{
    g_autofree uint8_t *buf = g_malloc(PIECE);

    *ret_more = true;
    while (consumed(p) <= MIN(beginning(p), KEPT_MAX)) {
        struct pollfd fds[2] = {{.fd = p->in, .events = POLLIN},
                                {.fd = p->out}};
        ssize_t n;

        /* A migration's source sends no more until QEMU reads. */
        (void) poll(fds, 2, START_AGAIN);
        if (fds[1].revents != 0 &&
            (consumed(p) > beginning(p) || !start_again(p)))
            return false;
        if (fds[0].revents == 0)
            continue;
        n = read(p->in, buf, PIECE);
        if (n < 0 && errno == EINTR)
            continue;
        if (n <= 0) {
            *ret_more = false;
            return finish_early(p);
        }
        g_byte_array_append(p->sent, buf, (guint) n);
        if (!qm__fd_write(p->out, buf, (size_t) n) && !start_again(p))
            return false;
    }
    g_atomic_int_set(p->reading, p->last_open ? 2 : 1);
    return true;
}

static void *
pump_thread(void *data)
{
    pump *p = data;
    bool more;
    bool passed = pass_beginning(p, &more);

    if (p->out >= 0 && consumed(p) > beginning(p))
        p->last_open = true;
    if (passed && more) {
        while (splice(p->in, NULL, p->out, NULL, QM__PIPE_SIZE,
                      SPLICE_F_MOVE | SPLICE_F_MORE) > 0)
            ;
    }
    pump_free(p); /* the image's reader sees a broken pipe, libvirt the end */
    return NULL;
}

/* Takes the FIFO's place under its path, for a second open. */
static bool
renew(const char *path)
{
    g_autofree char *new = g_strconcat(path, ".2", NULL);

    if (mkfifo(new, 0600) < 0)
        return false;
    if (rename(new, path) == 0)
        return true;
    (void) unlink(new);
    return false;
}

static bool
start_thread(pump *p, GError **error)
{
    /* SIGPIPE is blocked, too: the thread looks at EPIPE */
    GThread *thread = qm__thread_new("pump", pump_thread, p, error);

    if (thread != NULL)
        g_thread_unref(thread); /* detached: it ends with either side */
    return thread != NULL;
}

/* Puts a pump before @fifo, which is connected as @fifo_fd (taken over
 * on success).  Its fd is then where to write instead. */
static bool
start_pump(qm_fifo *fifo, int fifo_fd, int job_fd, int64_t deadline,
           GError **error)
{
    int ends[2], job = fcntl(job_fd, F_DUPFD_CLOEXEC, 0);
    g_autoptr(GError) why = NULL;
    pump *p;

    if (job < 0 || pipe2(ends, O_CLOEXEC) < 0) {
        g_set_error(error, QM_ERROR, QM_ERROR_IO,
                    "a pipe to libvirt's FIFO: %s", g_strerror(errno));
        if (job >= 0)
            (void) close(job);
        return false;
    }
    (void) fcntl(ends[1], F_SETFL, O_NONBLOCK);         /* cannot fail */
    (void) fcntl(ends[1], F_SETPIPE_SZ, QM__PIPE_SIZE); /* only for speed */
    set_blocking(fifo_fd);
    p = g_new0(pump, 1);
    p->path = g_strdup(fifo->path);
    p->reading = g_atomic_rc_box_acquire(fifo->reading);
    p->in = ends[0];
    p->out = fifo_fd;
    p->job = job;
    p->deadline = deadline;
    p->sent = g_byte_array_new();
    if (renew(p->path) && start_thread(p, &why)) {
        fifo->fd = ends[1];
        return true;
    }
    g_set_error(error, QM_ERROR, QM_ERROR_IO,
                "cannot connect to libvirt's FIFO: %s",
                why != NULL ? why->message : g_strerror(errno));
    p->out = -1; /* stays the caller's */
    pump_free(p);
    (void) close(ends[1]);
    return false;
}

int
qm__fifo_reader(const qm_fifo *fifo)
{
    return g_atomic_int_get(fifo->reading);
}

bool
qm__fifo_connect(qm_fifo *fifo, int job_fd, int64_t deadline, GError **error)
{
    bool ended = false;
    int fd;

    fifo->late = true;
    if (!qm__fifo_open_writer(fifo->path, job_fd, deadline, &fd, &ended,
                              error)) {
        fifo->late = !ended;
        return false;
    }
    (void) fcntl(fd, F_SETPIPE_SZ, QM__PIPE_SIZE); /* only for speed */
    if (start_pump(fifo, fd, job_fd, deadline, error))
        return true;
    (void) close(fd);
    return false;
}
