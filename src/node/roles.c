/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The roles of quickmigd's processes, and its tasks.
 * doc/internals/architecture.md has a picture.
 */
#include "config.h"
#include <signal.h>
#include "backups.h"
#include "engine/state/found-guest.h"
#include "idle-copies.h"
#include "node.h"
#include "node/reconcile/reconcile.h"
#include "node/reporter/reporter.h"
#include "pacemaker/cib-copy.h"
#include "publish-health.h"
#include "rehearsals.h"
#include "requests.h"

#define WORKERS_MAX  32 /* moves.c limits the migrations among them */
#define REQUESTS_MAX 128
#define CALL         (5 * QM_S)

static int
receive_main(void)
{
    return qm__worker_main(false);
}

static int
send_main(void)
{
    return qm__worker_main(true);
}

/* The agent's probe runs this even where quickmigd will not be started. */
static int
spread_main(void)
{
    int64_t deadline = qm__deadline_in(CALL);
    g_autoptr(qm_cluster) cluster = NULL;

    if (qm__cluster_open(deadline, &cluster, NULL)) /* or the first probe */
        (void) qm__cluster_publish_boot(cluster, deadline, NULL);
    qm__reporter_ensure(); /* the others then poll the boot id */
    return qm__spread_main();
}

const qm_role_row qm__roles[QM_ROLE_COUNT] = {
    [QM_ROLE_LAUNCHER] = {"--launcher", qm__launcher_main,
                          "cannot preload the agent", .limit = 1,
                          .lifeline = true, .resident = true},
    [QM_ROLE_CIB] = {"--cib", qm__cib_copy_main,
                     "cannot keep a copy of the CIB", .limit = 1,
                     .at_end = SIGKILL, .lifeline = true, .resident = true},
    [QM_ROLE_WATCH] = {"--watch", qm__watch_main, "snapshots are noticed later",
                       .limit = 1, .lifeline = true, .resident = true},
    [QM_ROLE_REPORT] = {"--report", qm__reporter_main, "cannot record events",
                        .timeout_s = 180, .resident = true,
                        .title = QM_REPORTER_NAME},
    /* Its attributes would arrive after the daemon has withdrawn them. */
    [QM_ROLE_SURVEY] = {"--survey", qm__survey_main, "cannot rate this node",
                        .limit = 1, .timeout_s = 90, .at_end = SIGKILL},
    /* It outlives the daemon: it may be about to remove a stop's hold. */
    [QM_ROLE_RECONCILE] = {"--reconcile", qm__reconcile_main,
                           "cannot retry failed actions", .limit = 1,
                           .timeout_s = 120},
    [QM_ROLE_SEND] = {"--send", send_main, "cannot start a worker",
                      .limit = WORKERS_MAX},
    [QM_ROLE_RECEIVE] = {"--receive", receive_main, "cannot start a worker",
                         .limit = WORKERS_MAX},
    [QM_ROLE_REQUEST] = {"--request", qm__request_main,
                         "cannot serve a request", .limit = REQUESTS_MAX},
    [QM_ROLE_FIRMWARE] = {"--firmware", qm__firmware_main,
                          "UEFI variables and TPMs are left to the monitors",
                          .limit = 1},
    [QM_ROLE_REHEARSALS] = {"--rehearsals", qm__rehearsals_main,
                            "cannot rehearse failovers", .limit = 1,
                            .at_end = SIGKILL, .lifeline = true},
    [QM_ROLE_TASK] = {"--task", qm__task_main,
                      .failure = "cannot start a task"},
    [QM_ROLE_SPREAD] = {"--spread", .run = spread_main},
};

const qm_task_row qm__tasks[QM_TASK_COUNT] = {
    [QM_TASK_CHECK] = {"check", qm__task_check, .timeout_s = 90},
    [QM_TASK_MIGRATE] = {"migrate", .run = qm__task_migrate},
    [QM_TASK_FINISH] = {"finish", .run = qm__task_finish},
    [QM_TASK_EVACUATE] = {"evacuate", .run = qm__task_evacuate},
    [QM_TASK_BALANCE] = {"balance", .run = qm__task_balance},
    [QM_TASK_WITNESS] = {"witness", qm__task_witness, 120, .concurrent = true},
    [QM_TASK_MONITOR] = {"monitor", qm__task_monitor, .concurrent = true},
    [QM_TASK_END_RESERVED] = {"end-reserved", qm__task_end_reserved,
                              .concurrent = true},
    [QM_TASK_END_RBD] = {"end-rbd", qm__task_end_rbd, .concurrent = true},
    [QM_TASK_HEALTH] = {"health", qm__task_health, .concurrent = true},
    [QM_TASK_IDLE_COPIES] = {"idle-copies", qm__task_idle_copies,
                             .timeout_s = 600},
    [QM_TASK_BACKUPS] = {"backups", .run = qm__task_backups},
    [QM_TASK_DEFINE] = {QM_DEFINE_TASK, qm__task_define, .concurrent = true},
    [QM_TASK_REHEARSE] = {"rehearse", qm__task_rehearse, .concurrent = true},
};
