/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The process that runs the agent's monitors: all libraries are loaded here, so
 * that each costs a fork and not the start of a program.  It has one thread and
 * holds nothing, neither lock nor connection, that a child could inherit.  A
 * child is the agent itself, with the environment and the descriptors of the
 * front that asked (resource-agents/front), and ends when that one does.
 */
#include "config.h"
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>
#include <libvirt/libvirt.h>
#include "base/fail.h"
#include "base/log.h"
#include "node.h"
#include "resource-agents/agent.h"
#include "resource-agents/monitors.h"
#include "base/runtime.h"

#define BACKLOG     64
#define STRINGS_MAX 4096 /* of an environment */

/* --- a child: one monitor ------------------------------------------------ */

/* After an upgrade of the package the agent is not what is loaded here. */
static bool
is_replaced(void)
{
    struct stat st;

    return stat("/proc/self/exe", &st) < 0 || st.st_nlink == 0;
}

/* Takes the descriptors, and returns the length of the environment, or 0. */
static size_t
receive(int fd, char *text)
{
    int fds[QM_MONITORS_FDS];
    union {
        struct cmsghdr header;
        char room[CMSG_SPACE(sizeof fds)];
    } control = {.room = {0}};
    struct iovec iov = {.iov_base = text, .iov_len = QM_MONITORS_MAX};
    struct msghdr message = {.msg_iov = &iov,
                             .msg_iovlen = 1,
                             .msg_control = &control,
                             .msg_controllen = sizeof control};
    struct timeval limit = {.tv_sec = QM_MONITORS_S};
    ssize_t n;

    (void) setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    n = recvmsg(fd, &message, 0);
    if (n <= 0 || text[n - 1] != '\0' ||
        (message.msg_flags & (MSG_TRUNC | MSG_CTRUNC)) != 0 ||
        control.header.cmsg_type != SCM_RIGHTS ||
        control.header.cmsg_len != CMSG_LEN(sizeof fds))
        return 0;
    memcpy(fds, CMSG_DATA(&control.header), sizeof fds);
    for (int i = 0; i < QM_MONITORS_FDS; i++) {
        if (dup2(fds[i], i) < 0)
            return 0;
        (void) close(fds[i]);
    }
    return (size_t) n;
}

static bool
set_environment(char *text, size_t length)
{
    static char *strings[STRINGS_MAX + 1];
    size_t n = 0;

    for (char *at = text; at < text + length; at += strlen(at) + 1) {
        if (n == STRINGS_MAX)
            return false;
        strings[n++] = at;
    }
    environ = strings;
    return true;
}

/* Pacemaker kills a monitor that takes too long: then nobody waits here. */
static void *
end_with_front(void *data)
{
    struct pollfd p = {.fd = *(const int *) data};

    while (poll(&p, 1, -1) < 1)
        ;
    _exit(EXIT_FAILURE);
}

static _Noreturn void
attend(int fd)
{
    static char text[QM_MONITORS_MAX];
    size_t length = is_replaced() ? 0 : receive(fd, text);
    unsigned char code = 0;
    pthread_t thread;

    (void) signal(SIGCHLD, SIG_DFL);
    (void) prctl(PR_SET_NAME, "VirtualMachine");
    if (length == 0 || !set_environment(text, length) ||
        pthread_create(&thread, NULL, end_with_front, &fd) != 0 ||
        send(fd, &code, 1, MSG_NOSIGNAL) != 1)
        _exit(EXIT_FAILURE); /* the front goes on by itself */
    qm__log_init("VirtualMachine", TRUE);
    (void) setenv(QM_MONITORS_WATCHED, "yes", 1); /* else it does more */
    code = (unsigned char) qm__agent_run("monitor", environ);
    (void) send(fd, &code, 1, MSG_NOSIGNAL);
    _exit(EXIT_SUCCESS);
}

/* --- the process --------------------------------------------------------- */

static bool
listen_for_fronts(int *ret_fd, GError **error)
{
    g_autofree char *path =
        g_build_filename(qm__run_dir(), QM_MONITORS_SOCKET, NULL);
    struct sockaddr_un address = {.sun_family = AF_UNIX};

    if (!qm__runtime_prepare(NULL, error))
        return false;
    *ret_fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    (void) unlink(path); /* of one that has ended */
    if (*ret_fd >= 0 &&
        g_strlcpy(address.sun_path, path, sizeof address.sun_path) <
            sizeof address.sun_path &&
        bind(*ret_fd, (struct sockaddr *) &address, sizeof address) == 0 &&
        listen(*ret_fd, BACKLOG) == 0)
        return true;
    return qm__fail(error, QM_ERROR_IO, "%s: %s", path, g_strerror(errno));
}

static void
take_front(int listener)
{
    int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);

    if (fd < 0)
        return;
    if (fork() == 0) {
        (void) close(listener);
        attend(fd);
    }
    (void) close(fd); /* no child: the front finds that nobody answers */
}

static void
on_child(int signal)
{
    /* It only ends the poll. */
}

int
qm__monitors_main(void)
{
    struct sigaction action = {.sa_handler = on_child};
    struct pollfd p[2] = {{.fd = STDIN_FILENO}, {.events = POLLIN}};
    g_autoptr(GError) error = NULL;

    (void) signal(SIGPIPE, SIG_IGN);
    (void) sigaction(SIGCHLD, &action, NULL);
    if (!listen_for_fronts(&p[1].fd, &error)) {
        qm__warning("cannot run monitors in quickmigd: %s", error->message);
        return EXIT_FAILURE;
    }
    /* What every child would have to do first. */
    (void) virInitialize();
    /* Standard input is a pipe whose other end quickmigd has, as long as it
     * lives. */
    while (p[0].revents == 0) {
        if (poll(p, 2, -1) > 0 && p[1].revents != 0)
            take_front(p[1].fd);
        while (waitpid(-1, NULL, WNOHANG) > 0)
            ;
    }
    return EXIT_SUCCESS;
}
