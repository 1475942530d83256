/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Starts every process of quickmigd: through the launcher, or else by executing
 * the program again.  Each leads a session of its own, so a daemon that is
 * restarted does not take it along.
 */
#include "config.h"
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <glib-unix.h>
#include "base/fail.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/spawn.h"
#include "base/timeouts.h"
#include "node.h"
#include "resource-agents/launch.h"

#define SLOW  (QM_S / 2)  /* a request to the launcher that has failed */
#define AVOID (10 * QM_S) /* the launcher, after that */

typedef struct {
    qm_role role;
    pid_t pid;
    qm_fd pidfd;      /* a launched process is not our child */
    qm_fd connection; /* -1: it was executed */
    qm_fd pipe;       /* see qm_launched */
    qm_fd lifeline;   /* our end; -1: none */
    void (*ended)(int code, void *opaque);
    void *opaque;
} process;

static GList *running; /* process; none that is detached */

static void
process_free(process *p)
{
    const qm_fd fds[] = {p->pidfd, p->connection, p->pipe, p->lifeline};

    for (size_t i = 0; i < G_N_ELEMENTS(fds); i++)
        if (fds[i] >= 0)
            qm__fd_close(fds[i]);
    g_free(p);
}

G_DEFINE_AUTOPTR_CLEANUP_FUNC(process, process_free)

/* --- the end of a process ------------------------------------------------ */

static void
finish(process *p, int code)
{
    running = g_list_remove(running, p);
    if (p->ended != NULL)
        p->ended(code, p->opaque);
    process_free(p);
}

static void
on_child_exit(GPid pid, gint status, gpointer p)
{
    finish(p, WIFEXITED(status) ? WEXITSTATUS(status) : -1);
}

static gboolean
on_launched_exit(gint fd, GIOCondition condition, gpointer data)
{
    process *p = data;

    /* A child of its own may still have the connection. */
    (void) g_unix_set_fd_nonblocking(p->connection, TRUE, NULL);
    finish(p, qm__launch_result(p->connection));
    return G_SOURCE_REMOVE;
}

/* --- starting ------------------------------------------------------------ */

static bool
launch(process *p, char **environment, const int *fds)
{
    static int64_t avoid_until;
    const qm_role_row *row = &qm__roles[p->role];
    int64_t began = qm__now();
    qm_launched child;

    if (row->resident || !qm__passed(avoid_until))
        return false;
    if (!qm__launch(row->option, row->at_end, environment, fds, &child)) {
        if (qm__passed(began + SLOW))
            avoid_until = qm__deadline_in(AVOID);
        return false;
    }
    p->pid = child.pid;
    p->connection = child.connection;
    p->pipe = child.pipe;
    if (row->limit == 0)
        return true;
    /* This fails if it has ended already, and so has its connection. */
    p->pidfd = (int) syscall(SYS_pidfd_open, p->pid, 0);
    (void) g_unix_fd_add(p->pidfd >= 0 ? p->pidfd : p->connection,
                         G_IO_IN | G_IO_HUP, on_launched_exit, p);
    return true;
}

static void
prepare_child(gpointer row)
{
    (void) setsid();
    (void) prctl(PR_SET_PDEATHSIG, ((const qm_role_row *) row)->at_end);
}

static bool
execute(process *p, char **environment, const int *fds, GError **error)
{
    const qm_role_row *row = &qm__roles[p->role];
    const char *argv[] = {
        "/proc/self/exe", row->title != NULL ? row->title : "quickmigd",
        row->option, p->role == QM_ROLE_LAUNCHER ? QM_TITLE_SPACE : NULL, NULL};
    int output = row->limit > 0 ? -1 : fds[1]; /* GLib would close 1 and 2 */

    if (!g_spawn_async_with_fds(
            "/", (char **) argv, environment,
            G_SPAWN_FILE_AND_ARGV_ZERO |
                (row->limit > 0 ? G_SPAWN_DO_NOT_REAP_CHILD : 0),
            prepare_child, (gpointer) row, &p->pid, fds[0], output, output,
            error))
        return false;
    if (row->limit > 0)
        (void) g_child_watch_add(p->pid, on_child_exit, p);
    return true;
}

static GStrv
with_settings(GStrv environment, const char *const *settings)
{
    for (const char *const *s = settings; s != NULL && *s != NULL; s += 2)
        if (s[1] != NULL)
            environment = g_environ_setenv(environment, s[0], s[1], TRUE);
    return environment;
}

/* -1: see errno. */
static qm_fd
open_input(process *p, const char *text)
{
    int ends[2];

    if (!qm__roles[p->role].lifeline)
        return qm__input_file(text != NULL ? text : "");
    if (pipe2(ends, O_CLOEXEC) < 0)
        return -1;
    p->lifeline = ends[1];
    return ends[0];
}

/* A detached process must not keep the pipes of an agent's action open. */
static bool
start(process *p, const qm_role_order *order, GError **error)
{
    bool detached = qm__roles[p->role].limit == 0;
    g_auto(GStrv) environment = with_settings(
        with_settings(g_get_environ(), order->settings), order->more_settings);
    g_auto(qm_fd) null = open("/dev/null", O_WRONLY | O_CLOEXEC);
    g_auto(qm_fd) input = null >= 0 ? open_input(p, order->input) : -1;
    const int fds[] = {input, detached ? null : STDOUT_FILENO,
                       detached ? null : STDERR_FILENO};

    if (input < 0)
        return qm__fail(error, QM_ERROR_IO, "%s", g_strerror(errno));
    return launch(p, environment, fds) || execute(p, environment, fds, error);
}

pid_t
qm__role_spawn(qm_role role, const qm_role_order *order)
{
    static const qm_role_order none;
    const qm_role_row *row = &qm__roles[role];
    g_autoptr(process) p = g_new(process, 1);
    g_autoptr(GError) why = NULL;
    pid_t pid;

    order = order != NULL ? order : &none;
    *p = (process){role, 0, -1, -1, -1, -1, order->ended, order->opaque};
    if (row->limit > 0 && qm__role_count(role) >= row->limit)
        return 0;
    if (!start(p, order, &why)) {
        qm__warning("%s: %s", row->failure, why->message);
        return 0;
    }
    pid = p->pid;
    if (row->limit > 0)
        running = g_list_prepend(running, g_steal_pointer(&p));
    return pid;
}

/* --- running processes --------------------------------------------------- */

unsigned
qm__role_count(qm_role role)
{
    unsigned n = 0;

    for (const GList *l = running; l != NULL; l = l->next)
        n += ((const process *) l->data)->role == role;
    return n;
}

/* Both fail only if it has ended.  Our own child keeps its ID until then. */
void
qm__role_signal(qm_role role, pid_t pid, int signal)
{
    for (const GList *l = running; l != NULL; l = l->next) {
        const process *p = l->data;

        if (p->role != role || (pid != 0 && pid != p->pid))
            continue;
        if (p->connection >= 0)
            (void) syscall(SYS_pidfd_send_signal, p->pidfd, signal, NULL, 0);
        else
            (void) kill(p->pid, signal);
    }
}

void
qm__role_close_lifeline(qm_role role)
{
    for (const GList *l = running; l != NULL; l = l->next) {
        process *p = l->data;

        if (p->role == role && p->lifeline >= 0) {
            qm__fd_close(p->lifeline);
            p->lifeline = -1;
        }
    }
}

/* Symbols are resolved there once, and not in each of their children. */
void
qm__roles_start_residents(void)
{
    static const char *const settings[] = {"LD_BIND_NOW", "1", NULL};

    for (qm_role role = 0; role < QM_ROLE_COUNT; role++)
        if (qm__roles[role].resident && qm__roles[role].limit > 0)
            (void) qm__role_spawn(role, &(qm_role_order){.settings = settings});
}

/* A resident process serves the daemon's last requests, and gets its signal
 * from the kernel. */
void
qm__roles_end(void)
{
    for (qm_role role = 0; role < QM_ROLE_COUNT; role++)
        if (qm__roles[role].at_end != 0 && !qm__roles[role].resident)
            qm__role_signal(role, 0, qm__roles[role].at_end);
}

/* --- in a role's process -------------------------------------------------- */

static const qm_role_row *own;

const qm_role_row *
qm__role_find(const char *option)
{
    for (size_t i = 0; i < QM_ROLE_COUNT; i++)
        if (strcmp(qm__roles[i].option, option) == 0)
            return &qm__roles[i];
    return NULL;
}

void
qm__role_restart_timeout(void)
{
    if (own != NULL && own->timeout_s != 0)
        (void) alarm(own->timeout_s);
}

int
qm__role_run(const qm_role_row *row)
{
    g_autofree char *name = g_strconcat("qm", row->option + 1, NULL);

    (void) prctl(PR_SET_NAME, name); /* only the daemon is "quickmigd" */
    own = row;
    qm__role_restart_timeout();
    return row->run();
}
