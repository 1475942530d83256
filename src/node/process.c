/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>
#include <glib-unix.h>
#include "base/log.h"
#include "node.h"

#define AGAIN_S 10 /* after such a process has ended */

struct qm_kept {
    const char *option, *without;
    GPid pid; /* 0: it does not run */
    int life; /* our end of its standard input */
};

/* In the child: a daemon that is restarted does not take it along. */
static void
leave_session(gpointer data)
{
    (void) setsid();
}

static void
ignore_end(GPid pid, gint status, gpointer data)
{
}

GPid
qm__node_spawn(const char *option, char **environment, int input,
               GChildWatchFunc ended, gpointer data, GError **error)
{
    char program[] = "/proc/self/exe", name[] = "quickmigd";
    g_autofree char *arg = g_strdup(option);
    char *argv[] = {program, name, arg, NULL};
    GPid pid;

    if (!g_spawn_async_with_fds(
            "/", argv, environment,
            G_SPAWN_DO_NOT_REAP_CHILD | G_SPAWN_FILE_AND_ARGV_ZERO,
            leave_session, NULL, &pid, input, -1, -1, error))
        return 0;
    (void) g_child_watch_add(pid, ended != NULL ? ended : ignore_end, data);
    return pid;
}

/* --- one that goes on ---------------------------------------------------- */

static gboolean start(gpointer data);

static void
on_end(GPid pid, gint status, gpointer data)
{
    qm_kept *k = data;

    (void) close(k->life);
    k->pid = 0;
    (void) g_timeout_add_seconds(AGAIN_S, start, k);
}

static gboolean
start(gpointer data)
{
    qm_kept *k = data;
    /* Functions are looked up there, once, and not in every child of it. */
    g_auto(GStrv) environment =
        g_environ_setenv(g_get_environ(), "LD_BIND_NOW", "1", TRUE);
    g_autoptr(GError) error = NULL;
    int life[2] = {-1, -1};

    if (g_unix_open_pipe(life, FD_CLOEXEC, &error))
        k->pid =
            qm__node_spawn(k->option, environment, life[0], on_end, k, &error);
    (void) close(life[0]);
    if (k->pid == 0) {
        (void) close(life[1]);
        qm__warning("%s: %s", k->without, error->message);
        return G_SOURCE_CONTINUE;
    }
    k->life = life[1];
    return G_SOURCE_REMOVE;
}

qm_kept *
qm__node_keep(const char *option, const char *without)
{
    qm_kept *k = g_new0(qm_kept, 1);

    k->option = option;
    k->without = without;
    if (start(k) == G_SOURCE_CONTINUE)
        (void) g_timeout_add_seconds(AGAIN_S, start, k);
    return k;
}

void
qm__node_wake(const qm_kept *k)
{
    if (k != NULL && k->pid != 0)
        (void) kill(k->pid, SIGUSR1);
}

void
qm__node_kill(GPid pid)
{
    (void) kill(pid, SIGKILL); /* it may have ended */
}
