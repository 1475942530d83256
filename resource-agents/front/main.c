/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * ocf:quickmig:VirtualMachine as Pacemaker runs it.  Loading libvirt and its
 * eighty libraries takes longer than many actions do.  So this program has
 * none, and lets quickmigd's launcher fork the action.  Without the launcher it
 * executes the agent.
 */
#include "config.h"
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>
#include "resource-agents/launch.h"

#define NAME        "quickmig-front"
#define TIMEOUT     "OCF_RESKEY_CRM_meta_timeout"
#define ERR_GENERIC 1 /* OCF 1.1, "Return codes" */
#define AGAIN_MS    250

static bool
is_scheduled(void)
{
    return getenv("OCF_RESKEY_CRM_meta_on_node") != NULL;
}

/* A health check may run a command of the administrator's, and an action that
 * is run by hand has a terminal.  Both stay in their caller's context. */
static bool
may_launch(const char *action)
{
    const char *level = getenv("OCF_CHECK_LEVEL");

    if (strcmp(action, "monitor") == 0)
        return level == NULL || strcmp(level, "0") == 0;
    return is_scheduled();
}

/* So that only the process that does the work looks like the agent. */
static void
rename_self(char *path)
{
    size_t length = strlen(path);

    (void) prctl(PR_SET_NAME, NAME);
    memset(path, 0, length);
    (void) snprintf(path, length + 1, NAME);
}

static long long
now_ms(void)
{
    struct timespec t;

    (void) clock_gettime(CLOCK_MONOTONIC, &t);
    return t.tv_sec * 1000LL + t.tv_nsec / 1000000;
}

/* A stop that fails gets the node fenced, and a monitor the VM restarted. */
static bool
is_repeated(const char *action)
{
    return strcmp(action, "stop") == 0 || strcmp(action, "monitor") == 0;
}

/* It starts over in the time that is left. */
static bool
may_repeat(const char *action, long long used_ms)
{
    const char *timeout = getenv(TIMEOUT);
    long long left =
        (timeout != NULL ? strtoll(timeout, NULL, 10) : 0) - used_ms;
    char text[32];

    (void) snprintf(text, sizeof text, "%lld", left);
    return is_repeated(action) && left > 0 && setenv(TIMEOUT, text, 1) == 0;
}

/* Returns the exit code, or -1: the agent has to be executed.  The child's exit
 * is awaited, too, as it releases the VM's lock. */
static int
launch(char **argv)
{
    const int fds[QM_LAUNCH_FDS] = {0, 1, 2};
    long long began = now_ms();
    qm_launched child;
    int code;

    if (!qm__launch(argv[1], SIGKILL, environ, fds, &child))
        return -1;
    rename_self(argv[0]);
    code = qm__launch_result(child.connection);
    if (code >= 0)
        (void) qm__launch_result(child.connection);
    else if (!may_repeat(argv[1], now_ms() - began))
        (void) raise(SIGKILL);
    return code;
}

/* GLib aborts a process that has run out of descriptors or memory.  SIGKILL is
 * no crash.  Returns the exit code, or -1: this process executes the agent. */
static int
repeat_crashes(char **argv)
{
    const pid_t self = getpid();

    rename_self(argv[0]);
    for (;;) {
        long long began = now_ms();
        pid_t child = fork();
        int status;

        if (child == 0 &&
            (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != self))
            _exit(ERR_GENERIC);
        if (child <= 0)
            return -1;
        if (waitpid(child, &status, 0) != child)
            return ERR_GENERIC;
        if (WIFEXITED(status))
            return WEXITSTATUS(status);
        if (WTERMSIG(status) == SIGKILL ||
            !may_repeat(argv[1], now_ms() - began + AGAIN_MS))
            (void) raise(SIGKILL);
        (void) usleep(AGAIN_MS * 1000);
    }
}

int
main(int argc, char **argv)
{
    char agent[] = QM_AGENT_PROGRAM;
    int code = argc == 2 && may_launch(argv[1]) ? launch(argv) : -1;

    if (code < 0 && argc == 2 && is_scheduled() && is_repeated(argv[1]))
        code = repeat_crashes(argv);
    if (code >= 0)
        return code;
    argv[0] = agent;
    (void) execv(agent, argv);
    (void) fprintf(stderr, "ocf-exit-reason:%s: %s\n", agent, strerror(errno));
    return ERR_GENERIC;
}
