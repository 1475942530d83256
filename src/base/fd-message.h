/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_FD_MESSAGE_H
#define QM_FD_MESSAGE_H

/*
 * Messages with descriptors on a local socket.  Async-signal-safe; neither call
 * waits.
 */
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define QM_MESSAGE_FDS 2 /* at most */

typedef union {
    struct cmsghdr header;
    char space[CMSG_SPACE(QM_MESSAGE_FDS * sizeof(int))];
} qm_fd_control;

static inline bool
qm__fds_send(int socket, const void *data, size_t length, const int *fds,
             size_t count)
{
    qm_fd_control control = {.space = {0}};
    struct iovec iov = {(void *) data, length};
    struct msghdr message = {.msg_iov = &iov,
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = CMSG_SPACE(count * sizeof *fds)};

    control.header.cmsg_level = SOL_SOCKET;
    control.header.cmsg_type = SCM_RIGHTS;
    control.header.cmsg_len = CMSG_LEN(count * sizeof *fds);
    memcpy(CMSG_DATA(&control.header), fds, count * sizeof *fds);
    return sendmsg(socket, &message, MSG_NOSIGNAL | MSG_DONTWAIT) ==
           (ssize_t) length;
}

/* False unless a message has exactly that length, and that many descriptors. */
static inline bool
qm__fds_receive(int socket, void *data, size_t length, int *ret_fds,
                size_t count)
{
    qm_fd_control control = {.space = {0}};
    struct iovec iov = {data, length};
    struct msghdr message = {.msg_iov = &iov,
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = sizeof control};
    ssize_t n = recvmsg(socket, &message, MSG_CMSG_CLOEXEC | MSG_DONTWAIT);
    int fds[QM_MESSAGE_FDS];
    size_t have = 0;

    if (n >= 0 && control.header.cmsg_type == SCM_RIGHTS)
        have = (control.header.cmsg_len - CMSG_LEN(0)) / sizeof *fds;
    memcpy(fds, CMSG_DATA(&control.header), sizeof fds);
    if (n == (ssize_t) length && have == count) {
        memcpy(ret_fds, fds, count * sizeof *fds);
        return true;
    }
    for (size_t i = 0; i < have && i < QM_MESSAGE_FDS; i++)
        (void) close(fds[i]);
    return false;
}

#endif
