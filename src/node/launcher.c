/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The launcher has all libraries loaded, so an action of the agent or a role of
 * quickmigd costs a fork instead of the start of a program.  It has one thread,
 * and holds no lock or connection that a child could inherit.  Its children
 * share their I/O helpers.
 *
 * Invariant: a child talks only to its requester.  So it does not matter if the
 * launcher or quickmigd ends or hangs meanwhile.
 */
#include "config.h"
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <libvirt/libvirt.h>
#include "base/fail.h"
#include "base/fd.h"
#include "base/io-spares.h"
#include "base/log.h"
#include "base/runtime.h"
#include "base/title.h"
#include "node.h"
#include "resource-agents/agent.h"
#include "resource-agents/launch.h"

#define BACKLOG 64

/* --- a child ------------------------------------------------------------- */

/* After an upgrade of the package the agent is not what is loaded here. */
static bool
is_replaced(void)
{
    struct stat st;

    return stat("/proc/self/exe", &st) < 0 || st.st_nlink == 0;
}

/* quickmigd.service is a sandbox, in which only monitors are known to work. */
static bool
suits(const qm_launch_order *order)
{
    return g_str_equal(order->what, "monitor") ||
           order->mounts == qm__mount_namespace();
}

/* Monitors are frequent, so they skip the libraries' destructors. */
[[noreturn]] static void
run_action(const char *action)
{
    bool monitor = g_str_equal(action, "monitor");
    int code;

    qm__log_init("VirtualMachine", TRUE);
    if (monitor)
        (void) setenv(QM_WATCHED, "yes", 1); /* else it does more */
    code = (int) qm__agent_run(action, environ);
    qm__launch_report(code);
    if (monitor)
        _exit(code);
    exit(code);
}

[[noreturn]] static void
run_role(const qm_role_row *role)
{
    int code;

    qm__log_init("quickmigd", FALSE);
    code = qm__role_run(role);
    qm__launch_report(code);
    exit(code);
}

[[noreturn]] static void
attend(int connection, size_t title)
{
    const qm_role_row *role;
    qm_launch_order order;

    (void) signal(SIGCHLD, SIG_DFL);
    if (is_replaced() || !qm__launch_receive(connection, &order) ||
        !suits(&order))
        _exit(EXIT_FAILURE);
    role = qm__role_find(order.what);
    qm__title_set(title, role != NULL ? "qm" : "VirtualMachine",
                  role != NULL ? "quickmigd" : QM_AGENT_PROGRAM, order.what);
    if (!qm__launch_begin(connection, &order))
        _exit(EXIT_FAILURE);
    if (role != NULL)
        run_role(role);
    run_action(order.what);
}

/* --- the process --------------------------------------------------------- */

static bool
open_listener(int *ret_fd, GError **error)
{
    struct sockaddr_un address;

    if (!qm__runtime_prepare(NULL, error))
        return false;
    if (!qm__launch_address(&address))
        return qm__fail(error, QM_ERROR_INVALID, "%s: the path is too long",
                        qm__run_dir());
    *ret_fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    (void) unlink(address.sun_path); /* of one that has ended */
    return (*ret_fd >= 0 &&
            bind(*ret_fd, (struct sockaddr *) &address, sizeof address) == 0 &&
            listen(*ret_fd, BACKLOG) == 0) ||
           qm__fail(error, QM_ERROR_IO, "%s: %s", address.sun_path,
                    g_strerror(errno));
}

/* If the fork fails, the requester finds that nobody answers.  False: it has no
 * descriptors left, and would keep all requesters waiting. */
static bool
accept_request(int listener, size_t title)
{
    g_auto(qm_fd) connection = accept4(listener, NULL, NULL, SOCK_CLOEXEC);

    if (connection >= 0 && fork() == 0) {
        qm__fd_close(listener);
        attend(connection, title);
    }
    return connection >= 0 || (errno != EMFILE && errno != ENFILE);
}

static void
on_child(int signal)
{
    /* It only ends the poll. */
}

int
qm__launcher_main(void)
{
    struct sigaction action = {.sa_handler = on_child};
    struct pollfd p[2] = {{.fd = STDIN_FILENO}, {.events = POLLIN}};
    size_t title = qm__title_size();
    g_autoptr(GError) error = NULL;

    qm__title_set(title, "qm-launcher", "quickmigd", "--launcher");
    (void) signal(SIGPIPE, SIG_IGN);
    (void) sigaction(SIGCHLD, &action, NULL);
    if (!open_listener(&p[1].fd, &error)) {
        qm__warning("%s: %s", qm__roles[QM_ROLE_LAUNCHER].failure,
                    error->message);
        return EXIT_FAILURE;
    }
    (void) virInitialize(); /* every child would have to do that first */
    qm__io_spares_open();
    while (p[0].revents == 0) {
        if (poll(p, 2, -1) > 0 && p[1].revents != 0 &&
            !accept_request(p[1].fd, title)) {
            qm__warning("%s: %s", qm__roles[QM_ROLE_LAUNCHER].failure,
                        g_strerror(errno));
            return EXIT_FAILURE; /* quickmigd starts another one */
        }
        while (waitpid(-1, NULL, WNOHANG) > 0)
            ;
    }
    return EXIT_SUCCESS;
}
