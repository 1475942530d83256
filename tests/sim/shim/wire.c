/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>
#include "wire.h"

#define FIELDS_MAX 512 /* two for each domain of a host */

const char *
sim_format(char *buffer, long long number)
{
    (void) sprintf(buffer, "%lld", number);
    return buffer;
}

int
sim_send(const char *const *request)
{
    const struct sockaddr_un to = {AF_UNIX, SIM_DIR "/socket"};
    struct iovec iov[FIELDS_MAX];
    struct msghdr message = {.msg_iov = iov};
    int fd = SPARE_FD(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0));

    for (; *request != NULL && message.msg_iovlen < FIELDS_MAX; request++)
        iov[message.msg_iovlen++] =
            (struct iovec){(char *) *request, strlen(*request) + 1};
    if (*request != NULL ||
        connect(fd, (const struct sockaddr *) &to, sizeof to) < 0 ||
        sendmsg(fd, &message, MSG_NOSIGNAL) < 0) {
        perror("calling the simulator");
        abort();
    }
    return fd;
}

char **
sim_receive(int fd, bool wait)
{
    int flags = MSG_PEEK | MSG_TRUNC | (wait ? 0 : MSG_DONTWAIT);
    ssize_t size = TEMP_FAILURE_RETRY(recv(fd, NULL, 0, flags));
    char **fields, *text;

    if (size <= 0)
        return NULL;
    fields = calloc(1, (FIELDS_MAX + 1) * sizeof *fields + (size_t) size);
    if (fields == NULL)
        abort();
    text = (char *) (fields + FIELDS_MAX + 1);
    size = recv(fd, text, (size_t) size, 0);
    for (ssize_t i = 0, at = 0; at < size; i++) {
        if (i == FIELDS_MAX)
            abort();
        fields[i] = text + at;
        at += (ssize_t) strlen(text + at) + 1;
    }
    return fields;
}

char **
sim_call(const char *const *request)
{
    int fd = sim_send(request);
    char **reply = sim_receive(fd, true);

    if (reply == NULL)
        _exit(EXIT_FAILURE); /* the scenario is over */
    (void) close(fd);
    return reply;
}

int
sim_status(const char *const *request)
{
    int fd = sim_send(request);
    char code[16] = "";

    if (TEMP_FAILURE_RETRY(recv(fd, code, sizeof code - 1, 0)) <= 0)
        _exit(EXIT_FAILURE);
    (void) close(fd);
    return atoi(code);
}

void
sim_unsupported(const char *function)
{
    (void) sim_status(FIELDS("sim.unsupported", function));
    abort();
}
