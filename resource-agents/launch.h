/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_LAUNCH_H
#define QM_LAUNCH_H

/*
 * Requests to quickmigd's launcher (src/node/launcher.c), which forks an action
 * of the agent or a role of quickmigd.  These are the messages on its
 * SOCK_SEQPACKET socket:
 *   requester -> child  qm_launch_order, the environment, descriptors 0 to 2,
 *                       and a pipe that ends with the requester
 *   child -> requester  its process ID
 *   requester -> child  one byte: begin
 *   child -> requester  one byte: the exit code; none if it is killed
 * A child does nothing before the third, so a requester that gives up can
 * execute the program itself.  Whoever changes this gives the socket another
 * name, because old and new programs meet during an upgrade.
 *
 * The agent's front uses this, so it needs only the C library.
 */
#include <stdint.h>
#include <sys/types.h>
#include <sys/un.h>

#define QM_AGENT_PROGRAM QM_LIBEXECDIR "/quickmig/VirtualMachine"
#define QM_WATCHED       "QM_WATCHED" /* in a launched monitor's environment */
#define QM_LAUNCH_FDS    3

typedef struct {
    char what[32];   /* an action, or a role's option */
    uint64_t mounts; /* qm__mount_namespace() of the requester */
    uint32_t umask;
    /* Sent when the requester closes that pipe or dies; 0: none.  SIGKILL goes
     * to the child's process group, as that of Pacemaker's timeout does. */
    int32_t signal;
} qm_launch_order;

/* Identifies that of this process; 0: unknown. */
uint64_t qm__mount_namespace(void);
/* False: the path is too long. */
bool qm__launch_address(struct sockaddr_un *ret);

typedef struct {
    pid_t pid;
    int connection, pipe; /* the caller closes both */
} qm_launched;

/* False: nothing was started, and nothing will be.  Waits for a second at each
 * step. */
bool qm__launch(const char *what, int signal, char *const *environment,
                const int fds[QM_LAUNCH_FDS], qm_launched *ret);
/* Waits until the child has ended, or sent its exit code.  -1: it was killed.
 */
int qm__launch_result(int connection);

/* In the child, which gets the requester's descriptors, environment and umask.
 * False: it must exit. */
bool qm__launch_receive(int connection, qm_launch_order *ret);
bool qm__launch_begin(int connection, const qm_launch_order *order);
bool qm__is_launched(void);
/* Before any exit of a process that may have been launched. */
void qm__launch_report(int code);

#endif
