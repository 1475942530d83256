/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A start whose turn does not come within Pacemaker's timeout, or for which a
 * failover waits.  When a whole
 * cluster starts, a node has hundreds of GiB to load, and a start that fails is
 * not tried again: good images, and VMs that stay down.  So it succeeds, and
 * goes on in a process of its own.  Its timeout begins when its turn has come.
 *
 * The VM's state is no other than before: saved, and nobody's.  A stop or a
 * move ends that process and finds the image.  If it fails, or dies, the next
 * monitor says that the VM does not run, and Pacemaker starts it again.
 */
#include "config.h"
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/spawn.h"
#include "agent.h"
#include "launch.h"
#include "engine/give-way.h"
#include "engine/migrate/queue-wait.h"
#include "engine/job-record.h"

#define LATER      "QM_START_LATER"
#define BEGIN_TIME (10 * QM_S) /* until it has the VM's lock */
#define LOOK_AGAIN (10 * QM_MS)

static bool
spawn(const char *action, GPid *ret_pid, GError **error)
{
    char self[] = "/proc/self/exe", agent[] = QM_AGENT_PROGRAM;
    char name[] = "VirtualMachine";
    g_autofree char *what = g_strdup(action);
    char *argv[] = {qm__is_launched() ? agent : self, name, what, NULL};
    g_auto(GStrv) environment =
        g_environ_setenv(g_get_environ(), LATER, "yes", TRUE);

    return g_spawn_async(
        "/", argv, environment,
        G_SPAWN_DO_NOT_REAP_CHILD | G_SPAWN_FILE_AND_ARGV_ZERO |
            G_SPAWN_STDOUT_TO_DEV_NULL | G_SPAWN_STDERR_TO_DEV_NULL,
        qm__leave_group, NULL, ret_pid, error);
}

/* From then on a monitor finds it.  The deadline is short: its time here is
 * nearly over. */
static bool
await(const qm_engine *e, GPid pid, GError **error)
{
    int64_t until =
        MIN(qm__deadline_in(BEGIN_TIME), qm__engine_timeouts(e)->end);

    while (!qm__passed(until) && waitpid(pid, NULL, WNOHANG) == 0) {
        if (qm__job_runs(qm__engine_uuid(e), QM_JOB_QUEUED_START))
            return true;
        g_usleep(LOOK_AGAIN);
    }
    if (waitpid(pid, NULL, WNOHANG) == 0) /* a reaped ID may be reused */
        (void) kill(pid, SIGKILL);
    return qm__fail(error, QM_ERROR_TIMEOUT,
                    "the start cannot continue in the background; see the log");
}

bool
qm__start_later(qm_agent *a, GError **error)
{
    qm_engine *e = a->engine;
    GPid pid;

    qm__engine_set_lock(e, NULL);
    if (!spawn(a->action->name, &pid, error) || !await(e, pid, error))
        return false;
    qm__engine_report(
        e, "turn",
        "the start is queued: process %d continues it in the background",
        (int) pid);
    return true;
}

bool
qm__is_later(void)
{
    return getenv(LATER) != NULL;
}

bool
qm__wait_for_start(qm_agent *a, GError **error)
{
    qm_engine *e = a->engine;

    qm__job_enter(e, QM_JOB_QUEUED_START);
    if (!qm__engine_lock(e, QM_BY_START_OR_STOP, qm__engine_timeouts(e)->work,
                         error) ||
        !qm__job_register(qm__engine_uuid(e), QM_JOB_QUEUED_START, NULL,
                          error) ||
        !qm__engine_take_turn(e, 0, INT64_MAX, error))
        return false;
    a->began = qm__now();
    qm__engine_restart_timeout(e, a->timeout_ms);
    return true;
}
