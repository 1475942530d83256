/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The simulator's processes on a node.  Depending on its name, this program is
 * the node's init, a QEMU, or one of Pacemaker's tools.
 */
#include "config.h"
#include <stdint.h>
#include <sys/param.h>
#include <sys/mman.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>
#include "wire.h"

/* The reply has the files for input and output, NAME=VALUE..., and argv. */
[[noreturn]] static void
exec_job(const char *id)
{
    char **r = sim_call(FIELDS("sim.exec", id, NUMBER(getpid())));

    if (setsid() < 0 ||
        dup2(SPARE_FD(open(r[1], O_RDONLY | O_CLOEXEC)), 0) < 0 ||
        dup2(SPARE_FD(open(r[2], O_WRONLY | O_APPEND | O_CLOEXEC)), 1) < 0 ||
        dup2(1, 2) < 0)
        err(127, "job %s", id);
    for (r += 3; strchr(*r, '=') != NULL; r++)
        (void) putenv(*r);
    (void) execvp(r[0], r);
    err(127, "%s", r[0]);
}

[[noreturn]] static void
supervise(const char *id)
{
    int status;

    (void) signal(SIGCHLD, SIG_DFL);
    if (fork() == 0)
        exec_job(id);
    if (wait(&status) < 0)
        err(1, "job %s", id);
    _exit(sim_status(FIELDS("sim.exited", id, NUMBER(status))));
}

static int
be_init(const char *node, const char *directory)
{
    int fd;

    if (unshare(CLONE_NEWPID | CLONE_NEWNS | CLONE_NEWUTS) < 0)
        err(1, "unshare");
    if (fork() != 0)
        return 0;
    if (mount("proc", "/proc", "proc", MS_NOSUID | MS_NODEV | MS_NOEXEC, NULL) <
            0 ||
        mount(directory, "/run/node", NULL, MS_BIND | MS_REC, NULL) < 0 ||
        sethostname(node, strlen(node)) < 0)
        err(1, "setting up %s", node);
    /* Only a node of another release has that directory. */
    (void) mount("/run/node/bin", SIM_DIR "/bin", NULL, MS_BIND, NULL);
    (void) signal(SIGCHLD, SIG_IGN);
    fd = sim_send(FIELDS("sim.init", node));
    free(sim_receive(fd, true));
    for (char **job; (job = sim_receive(fd, true)) != NULL; free(job))
        if (fork() == 0)
            supervise(job[0]);
    return 0;
}

/* quickmig finds it by its arguments, and looks at its open files. */
[[noreturn]] static void
be_qemu(char **argv)
{
    for (; *argv != NULL; argv++)
        if (strcmp(*argv, "-drive") == 0 &&
            open(argv[1], O_RDWR | O_CLOEXEC) < 0)
            err(1, "%s", argv[1]);
    for (;;)
        (void) pause();
}

static void
copy(int from, int to, size_t most)
{
    static char data[65536];

    for (ssize_t n; (n = read(from, data, MIN(most, sizeof data))) > 0;
         most -= (size_t) n)
        if (write(to, data, (size_t) n) != n)
            err(1, "write");
}

/* A large CIB does not fit into a message, so the simulator opens this file for
 * input, and then writes the errors and the output into it. */
static int
be_tool(int argc, char **argv)
{
    int file = SPARE_FD(memfd_create("tool", 0));
    const char *request[64] = {"tool", NUMBER(file),
                               program_invocation_short_name};
    char **r;

    copy(STDIN_FILENO, file, SIZE_MAX);
    for (int i = 1; i < argc && i < 60; i++)
        request[i + 2] = argv[i];
    r = sim_call(request);
    (void) fputs(r[1] ?: "", stderr);
    if (r[1] != NULL && r[2] != NULL && lseek(file, 0, SEEK_SET) == 0) {
        copy(file, STDERR_FILENO, strtoul(r[2], NULL, 10));
        copy(file, STDOUT_FILENO, SIZE_MAX);
    }
    return atoi(r[0]);
}

int
main(int argc, char **argv)
{
    if (strcmp(program_invocation_short_name, "init") == 0 && argc == 3)
        return be_init(argv[1], argv[2]);
    if (strcmp(program_invocation_short_name, "qemu") == 0)
        be_qemu(argv);
    return be_tool(argc, argv);
}
