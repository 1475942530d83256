/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Both sides of a request to the launcher.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <unistd.h>
#include "launch.h"

#define SOCKET      "launcher.sock" /* in the runtime directory */
#define TEXT_MAX    65536           /* bytes of an environment */
#define STRINGS_MAX 4096
#define FDS         (QM_LAUNCH_FDS + 1)
#define PATIENCE_S  1

typedef union {
    struct cmsghdr header;
    char space[CMSG_SPACE(FDS * sizeof(int))];
} descriptors;

/* Of a launched process. */
static int requester = -1, lifeline = -1;

uint64_t
qm__mount_namespace(void)
{
    struct stat st;

    return stat("/proc/self/ns/mnt", &st) == 0 ? st.st_ino : 0;
}

bool
qm__launch_address(struct sockaddr_un *ret)
{
    const char *dir = secure_getenv("QM_RUN_DIR");

    *ret = (struct sockaddr_un){.sun_family = AF_UNIX};
    return snprintf(ret->sun_path, sizeof ret->sun_path, "%s/" SOCKET,
                    dir != NULL && *dir == '/' ? dir
                                               : QM_RUNSTATEDIR
                        "/quickmig") < (int) sizeof ret->sun_path;
}

/* @seconds 0: no limit. */
static bool
limit_waits(int fd, int seconds)
{
    struct timeval time = {.tv_sec = seconds};

    return setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &time, sizeof time) == 0 &&
           setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &time, sizeof time) == 0;
}

/* --- the requester ------------------------------------------------------- */

static mode_t
current_umask(void)
{
    mode_t mask = umask(077);

    (void) umask(mask);
    return mask;
}

static bool
send_order(int fd, qm_launch_order *order, char *const *environment,
           const int *fds)
{
    static char text[TEXT_MAX];
    descriptors control = {.space = {0}};
    struct iovec iov[] = {{order, sizeof *order}, {text, 0}};
    struct msghdr message = {.msg_iov = iov,
                             .msg_iovlen = 2,
                             .msg_control = &control,
                             .msg_controllen = sizeof control};

    for (char *const *at = environment; *at != NULL; at++) {
        size_t size = strlen(*at) + 1;

        if (size > sizeof text - iov[1].iov_len)
            return false;
        memcpy(text + iov[1].iov_len, *at, size);
        iov[1].iov_len += size;
    }
    control.header.cmsg_level = SOL_SOCKET;
    control.header.cmsg_type = SCM_RIGHTS;
    control.header.cmsg_len = CMSG_LEN(FDS * sizeof *fds);
    memcpy(CMSG_DATA(&control.header), fds, FDS * sizeof *fds);
    return sendmsg(fd, &message, MSG_NOSIGNAL) > 0;
}

static bool
request(int fd, qm_launch_order *order, char *const *environment,
        const int *fds, pid_t *ret_pid)
{
    struct sockaddr_un address;

    return qm__launch_address(&address) && limit_waits(fd, PATIENCE_S) &&
           connect(fd, (struct sockaddr *) &address, sizeof address) == 0 &&
           send_order(fd, order, environment, fds) &&
           recv(fd, ret_pid, sizeof *ret_pid, 0) == sizeof *ret_pid &&
           limit_waits(fd, 0) && send(fd, "", 1, MSG_NOSIGNAL) == 1;
}

bool
qm__launch(const char *what, int signal, char *const *environment,
           const int fds[QM_LAUNCH_FDS], qm_launched *ret)
{
    qm_launch_order order = {.mounts = qm__mount_namespace(),
                             .umask = current_umask(),
                             .signal = signal};
    int ends[2], fd;
    pid_t pid;
    bool ok;

    if (snprintf(order.what, sizeof order.what, "%s", what) >=
            (int) sizeof order.what ||
        pipe2(ends, O_CLOEXEC) < 0)
        return false;
    fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    ok = fd >= 0 && request(fd, &order, environment,
                            (int[FDS]){fds[0], fds[1], fds[2], ends[0]}, &pid);
    (void) close(ends[0]);
    if (ok) {
        *ret = (qm_launched){pid, fd, ends[1]};
        return true;
    }
    (void) close(ends[1]);
    if (fd >= 0)
        (void) close(fd);
    return false;
}

int
qm__launch_result(int connection)
{
    unsigned char code;

    return TEMP_FAILURE_RETRY(recv(connection, &code, 1, 0)) == 1 ? code : -1;
}

/* --- the child ----------------------------------------------------------- */

static bool
take_descriptors(const descriptors *control)
{
    int fds[FDS];

    if (control->header.cmsg_type != SCM_RIGHTS ||
        control->header.cmsg_len != CMSG_LEN(sizeof fds))
        return false;
    memcpy(fds, CMSG_DATA(&control->header), sizeof fds);
    for (int i = 0; i < QM_LAUNCH_FDS; i++) {
        if (dup2(fds[i], i) < 0)
            return false;
        (void) close(fds[i]);
    }
    lifeline = fds[QM_LAUNCH_FDS];
    return true;
}

static bool
take_environment(char *text, size_t length)
{
    static char *strings[STRINGS_MAX + 1];
    size_t n = 0;

    if (length > 0 && text[length - 1] != '\0')
        return false;
    for (char *at = text; at < text + length; at += strlen(at) + 1) {
        if (n == STRINGS_MAX)
            return false;
        strings[n++] = at;
    }
    environ = strings;
    return true;
}

bool
qm__launch_receive(int connection, qm_launch_order *ret)
{
    static char text[TEXT_MAX];
    descriptors control = {.space = {0}};
    struct iovec iov[] = {{ret, sizeof *ret}, {text, sizeof text}};
    struct msghdr message = {.msg_iov = iov,
                             .msg_iovlen = 2,
                             .msg_control = &control,
                             .msg_controllen = sizeof control};
    ssize_t n = limit_waits(connection, PATIENCE_S)
                    ? recvmsg(connection, &message, MSG_CMSG_CLOEXEC)
                    : -1;

    if (n < (ssize_t) sizeof *ret ||
        (message.msg_flags & (MSG_TRUNC | MSG_CTRUNC)) != 0 ||
        memchr(ret->what, '\0', sizeof ret->what) == NULL)
        return false;
    (void) umask(ret->umask);
    return take_descriptors(&control) &&
           take_environment(text, (size_t) n - sizeof *ret);
}

/* The kernel sends it, so it also reaches a process that is stopped or hangs.
 * Data would raise it, too, even just after they were read.  So this cannot be
 * the connection. */
static bool
signal_on_hangup(int fd, int signal)
{
    struct pollfd closed = {.fd = fd};

    return fcntl(fd, F_SETOWN, signal == SIGKILL ? -getpid() : getpid()) == 0 &&
           fcntl(fd, F_SETSIG, signal) == 0 &&
           fcntl(fd, F_SETFL, O_ASYNC) == 0 && poll(&closed, 1, 0) == 0;
}

bool
qm__launch_begin(int connection, const qm_launch_order *order)
{
    pid_t self = getpid();
    char begin;

    requester = connection;
    return setsid() == self && limit_waits(connection, 0) &&
           send(connection, &self, sizeof self, MSG_NOSIGNAL) == sizeof self &&
           recv(connection, &begin, 1, 0) == 1 &&
           (order->signal == 0 || signal_on_hangup(lifeline, order->signal));
}

bool
qm__is_launched(void)
{
    return requester >= 0;
}

void
qm__launch_report(int code)
{
    unsigned char byte = (unsigned char) code;

    if (requester >= 0) /* if this fails, nobody is waiting */
        (void) send(requester, &byte, 1, MSG_NOSIGNAL);
}
