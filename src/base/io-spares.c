/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The spare helpers are a queue of messages in one socket, which all forks
 * inherit.  Each message has a connection to its helper.  No process manages
 * the queue, and an empty one costs no wait.
 *
 * Invariant: a helper is used only after it has answered.  So one that has
 * ended or is frozen is never mistaken for storage that hangs.
 */
#include "config.h"
#include <poll.h>
#include <sys/fsuid.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include "fd-message.h"
#include "fd.h"
#include "io-helper.h"
#include "io-spares.h"

#define ANSWER_MS 250

enum { TAKE, OFFER };

static int queue[2] = {-1, -1}; /* set before there are threads */
static int priority;

void
qm__io_spares_open(void)
{
    priority = getpriority(PRIO_PROCESS, 0);
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, queue) < 0)
        queue[TAKE] = queue[OFFER] = -1;
}

int
qm__io_spares_fd(void)
{
    return (uid_t) setfsuid((uid_t) -1) == geteuid() &&
                   getpriority(PRIO_PROCESS, 0) == priority
               ? queue[OFFER]
               : -1;
}

static void *
map(int memory)
{
    return mmap(NULL, QM_IO_DATA_MAX, PROT_READ | PROT_WRITE, MAP_SHARED,
                memory, 0);
}

static bool
is_readable(int socket, int timeout_ms)
{
    struct pollfd p = {.fd = socket, .events = POLLIN};

    return TEMP_FAILURE_RETRY(poll(&p, 1, timeout_ms)) > 0;
}

/* --- a process ----------------------------------------------------------- */

/* -1: there is none.  Those that have ended are still in the queue. */
static qm_fd
next_spare(pid_t *ret_pid)
{
    qm_fd socket;

    while (qm__fds_receive(queue[TAKE], ret_pid, sizeof *ret_pid, &socket, 1)) {
        if (!is_readable(socket, 0))
            return socket;
        qm__fd_close(socket);
    }
    return -1;
}

/* Returns the shared memory, or MAP_FAILED. */
static void *
greet(int socket)
{
    g_auto(qm_fd) self = (int) syscall(SYS_pidfd_open, getpid(), 0);
    g_auto(qm_fd) memory = memfd_create("quickmig-io", MFD_CLOEXEC);
    char byte = 0;

    if (self < 0 || memory < 0 || ftruncate(memory, QM_IO_DATA_MAX) < 0 ||
        !qm__fds_send(socket, &byte, 1, (int[]){self, memory}, 2) ||
        !is_readable(socket, ANSWER_MS) || read(socket, &byte, 1) != 1)
        return MAP_FAILED;
    return map(memory);
}

bool
qm__io_spare_take(pid_t *ret_pid, int *ret_socket, void **ret_data)
{
    qm_fd socket = qm__io_spares_fd() >= 0 ? next_spare(ret_pid) : -1;

    if (socket < 0)
        return false;
    *ret_data = greet(socket);
    if (*ret_data == MAP_FAILED) {
        qm__fd_close(socket);
        return false;
    }
    *ret_socket = socket;
    return true;
}

/* --- a helper ------------------------------------------------------------ */

/* The helper exits after a failure, so nothing is closed then. */
bool
qm__io_spare_offer(int spares, int64_t deadline, qm_io_link *ret)
{
    int64_t left = deadline - g_get_monotonic_time();
    pid_t self = getpid();
    int ends[2], fds[2];
    char byte;

    if (left <= 0 || socketpair(AF_UNIX, SOCK_SEQPACKET, 0, ends) < 0 ||
        !qm__fds_send(spares, &self, sizeof self, &ends[1], 1))
        return false;
    qm__fd_close(ends[1]);
    if (!is_readable(ends[0], (int) (left / 1000)) ||
        !qm__fds_receive(ends[0], &byte, 1, fds, 2))
        return false;
    *ret = (qm_io_link){ends[0], fds[0], map(fds[1])};
    qm__fd_close(fds[1]);
    return ret->data != MAP_FAILED &&
           send(ret->socket, &byte, 1, MSG_NOSIGNAL) == 1;
}
