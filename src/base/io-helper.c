/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A thread is not enough for a file system that hangs.  A FUSE request that its
 * daemon has read cannot be killed, and even close() sends one.  Such a thread
 * keeps its process from exiting, with all its pipes and locks.
 *
 * Invariant: a helper has none of its client's descriptors, and closes its own
 * only between two calls.  So its file locks outlast its writes, even if the
 * client or its process group is killed.
 */
#include "config.h"
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <sys/fsuid.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>
#include <glib.h>
#include "fd.h"
#include "io-helper.h"
#include "io-spares.h"
#include "timeouts.h"
#include "title.h"
#include "urgent.h"

#define NAME     "quickmig-io"
#define IDLE_MAX 8
/* It then takes no further client: it keeps its parent's memory alive. */
#define LIFETIME (60 * QM_S)

struct qm_io_helper {
    pid_t pid, client;
    uid_t user; /* file_user() when it was started */
    int socket;
    void *data;       /* shared with it */
    unsigned pending; /* calls without a reply */
    bool is_child, urgent, dead;
};

typedef struct {
    int64_t result;
    int64_t code; /* errno */
} reply;

static struct {
    GMutex mutex;    /* for what follows */
    GQueue idle;     /* qm_io_helper */
    GQueue unreaped; /* process IDs */
} pool;

/* --- the child ----------------------------------------------------------- */

static void
close_between(int first, int last)
{
#ifdef SYS_close_range
    if (first > last || syscall(SYS_close_range, first, last, 0) == 0)
        return;
#endif
    for (int fd = MIN(last, getdtablesize()); fd >= first; fd--)
        (void) close(fd); /* most are not open */
}

static void
close_all_but(const int *keep, size_t count)
{
    for (int kept = -1; kept < INT_MAX;) {
        int next = INT_MAX;

        for (size_t i = 0; i < count; i++)
            if (keep[i] > kept)
                next = MIN(next, keep[i]);
        close_between(kept + 1, next - 1);
        kept = next;
    }
}

/* Like fork(), but the child keeps only these descriptors.  Without an exit
 * signal, the program's own wait() and SIGCHLD handler never see it. */
static pid_t
start_child(const int *keep, size_t count)
{
    size_t title = qm__title_size();
    sigset_t all, old;
    pid_t pid;

    (void) sigfillset(&all);
    (void) pthread_sigmask(SIG_SETMASK, &all, &old);
    pid = (pid_t) syscall(SYS_clone, 0L, 0L, 0L, 0L, 0L);
    if (pid != 0) {
        (void) pthread_sigmask(SIG_SETMASK, &old, NULL);
        return pid;
    }
    close_all_but(keep, count);
    (void) setsid();
    /* Whoever kills the parent by its name must not hit the helper. */
    qm__title_set(title, NAME, NAME, "");
    return 0;
}

/* The pidfd is needed because the client's children may have its socket. */
static void
serve_client(const qm_io_link *link)
{
    struct pollfd p[2] = {{.fd = link->socket, .events = POLLIN},
                          {.fd = link->client, .events = POLLIN}};
    qm_io_call call;
    reply r;

    while (TEMP_FAILURE_RETRY(poll(p, 2, -1)) > 0 && p[1].revents == 0 &&
           read(link->socket, &call, sizeof call) == sizeof call) {
        r.result = call.run(&call, link->data);
        r.code = errno;
        (void) send(link->socket, &r, sizeof r,
                    MSG_NOSIGNAL); /* else read fails */
    }
}

[[noreturn]] static void
serve(qm_io_link link, int spares)
{
    int64_t until = g_get_monotonic_time() + LIFETIME;

    do {
        serve_client(&link);
        close_all_but(&spares, 1);
        (void) munmap(link.data, QM_IO_DATA_MAX);
        qm__urgent_leave();
    } while (spares >= 0 && qm__io_spare_offer(spares, until, &link));
    _exit(0);
}

/* --- the pool ------------------------------------------------------------ */

/* With root_squash, a rehearsal's thread accesses files as QEMU's user. */
static uid_t
file_user(void)
{
    return (uid_t) setfsuid((uid_t) -1);
}

static void
lock_pool(void)
{
    g_mutex_lock(&pool.mutex);
}

static void
unlock_pool(void)
{
    g_mutex_unlock(&pool.mutex);
}

static void
guard_forks(void)
{
    (void) pthread_atfork(lock_pool, unlock_pool, unlock_pool);
}

/* Adds @pid, unless it is 0, and reaps those that have exited. */
static void
reap(pid_t pid)
{
    lock_pool();
    if (pid > 0)
        g_queue_push_tail(&pool.unreaped, GINT_TO_POINTER(pid));
    for (guint n = pool.unreaped.length; n > 0; n--) {
        gpointer next = g_queue_pop_head(&pool.unreaped);

        if (waitpid(GPOINTER_TO_INT(next), NULL, WNOHANG | (int) __WCLONE) == 0)
            g_queue_push_tail(&pool.unreaped, next);
    }
    unlock_pool();
}

static void
dismiss(qm_io_helper *h)
{
    if (h->client == getpid()) {
        (void) shutdown(h->socket, SHUT_RDWR);
        reap(h->is_child ? h->pid : 0);
    }
    (void) close(h->socket);
    if (h->data != MAP_FAILED)
        (void) munmap(h->data, QM_IO_DATA_MAX);
    g_free(h);
}

/* False: see errno. */
static bool
fork_helper(qm_io_helper *h)
{
    int ends[2], spares = qm__io_spares_fd();
    g_auto(qm_fd) self = (int) syscall(SYS_pidfd_open, h->client, 0);

    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) < 0)
        return false;
    h->socket = ends[0];
    h->data = mmap(NULL, QM_IO_DATA_MAX, PROT_READ | PROT_WRITE,
                   MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    h->pid = h->data != MAP_FAILED
                 ? start_child((int[]){ends[1], self, spares}, 3)
                 : -1;
    if (h->pid == 0)
        serve((qm_io_link){ends[1], self, h->data}, spares);
    qm__fd_close(ends[1]);
    h->is_child = h->pid > 0;
    return h->is_child;
}

static qm_io_helper *
new_helper(void)
{
    qm_io_helper *h = g_new(qm_io_helper, 1);
    int code;

    *h = (qm_io_helper){.client = getpid(),
                        .user = file_user(),
                        .socket = -1,
                        .data = MAP_FAILED};
    if (qm__io_spare_take(&h->pid, &h->socket, &h->data) || fork_helper(h))
        return h;
    code = errno;
    dismiss(h);
    errno = code;
    return NULL;
}

/* While it does, its process ID is valid. */
static bool
serves_us(const qm_io_helper *h)
{
    struct pollfd hangup = {.fd = h->socket};

    return h->client == getpid() && poll(&hangup, 1, 0) == 0;
}

static bool
is_usable(const qm_io_helper *h)
{
    return !h->dead && h->pending == 0 && h->user == file_user() &&
           serves_us(h);
}

qm_io_helper *
qm__io_helper_get(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;

    (void) pthread_once(&once, guard_forks);
    reap(0);
    for (;;) {
        qm_io_helper *h;

        lock_pool();
        h = g_queue_pop_head(&pool.idle);
        unlock_pool();
        if (h == NULL)
            return new_helper();
        if (is_usable(h))
            return h;
        dismiss(h);
    }
}

void
qm__io_helper_put(qm_io_helper *h, bool may_kill)
{
    if (is_usable(h)) {
        lock_pool();
        g_queue_push_head(&pool.idle, h);
        h = pool.idle.length > IDLE_MAX ? g_queue_pop_tail(&pool.idle) : NULL;
        unlock_pool();
    } else if (may_kill && serves_us(h)) {
        (void) kill(h->pid, SIGKILL);
    }
    g_clear_pointer(&h, dismiss);
}

/* --- calls --------------------------------------------------------------- */

void *
qm__io_helper_data(qm_io_helper *h)
{
    return h->data;
}

bool
qm__io_helper_is_busy(const qm_io_helper *h)
{
    return h->pending > 0;
}

static gint deaths;

unsigned
qm__io_helper_deaths(void)
{
    return (unsigned) g_atomic_int_get(&deaths);
}

static void
note_death(qm_io_helper *h)
{
    h->dead = true;
    g_atomic_int_inc(&deaths);
}

bool
qm__io_helper_submit(qm_io_helper *h, const qm_io_call *call)
{
    qm__urgent_extend(h->pid, &h->urgent);
    h->dead |= h->client != getpid();
    if (!h->dead && send(h->socket, call, sizeof *call,
                         MSG_NOSIGNAL | MSG_DONTWAIT) != sizeof *call)
        note_death(h);
    if (h->dead)
        errno = EIO;
    else
        h->pending++;
    return !h->dead;
}

bool
qm__io_helper_wait(qm_io_helper *h, int timeout_ms, int64_t *ret_result)
{
    struct pollfd p = {.fd = h->socket, .events = POLLIN};
    reply r = {.result = -1, .code = EIO};

    if (poll(&p, 1, timeout_ms) <= 0)
        return false;
    if (read(h->socket, &r, sizeof r) != sizeof r)
        note_death(h);
    h->pending--;
    *ret_result = r.result;
    errno = (int) r.code;
    return true;
}

void
qm__io_detach(const qm_io_call *call, void *data)
{
    pid_t pid = start_child(&call->fd, 1);

    if (pid == 0)
        _exit(call->run(call, data) < 0);
    reap(pid);
}
