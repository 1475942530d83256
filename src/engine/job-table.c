/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: only a job that may be killed at any line has a record, and no job
 * yields in a way that costs its guest the memory.
 */
#include "config.h"
#include "job-table.h"

#define WORKER(migration)                                                      \
    .rules = {QM_RULE_KILL, migration, QM_RULE_WAIT_IF_ALIVE}
#define DATA(migration)                                                        \
    .slot = QM_SLOT_DATA, .rules = {QM_RULE_BESIDE, migration, QM_RULE_BESIDE}

static const qm_job_row rows[QM_JOB_KINDS] = {
    [QM_JOB_PLAIN] = {.text = "a monitor or a command"},
    [QM_JOB_PROBE_OPEN] = {"a probe that opens the vault",
                           .target = QM_UNTIL_NODE_LEFT},
    [QM_JOB_ACTION] = {"an action, in its other phases",
                       .file_server = QM_UNTIL_FAILOVER},
    [QM_JOB_START_OPEN] = {"a start that opens the vault",
                           .yield = QM_YIELD_RETRY,
                           .file_server = QM_UNTIL_FAILOVER,
                           .target = QM_UNTIL_RETRY},
    [QM_JOB_START] = {"a start", .yield = QM_YIELD_BACKGROUND,
                      .file_server = QM_UNTIL_FAILOVER,
                      .target = QM_UNTIL_RETRY},
    [QM_JOB_MIGRATE_FROM] = {"`migrate_from`", .yield = QM_YIELD_BACKGROUND,
                             .file_server = QM_UNTIL_FAILOVER},
    [QM_JOB_MIGRATE_TO] = {"`migrate_to`", .yield = QM_YIELD_REPEAT,
                           .file_server = QM_UNTIL_FAILOVER},
    [QM_JOB_STOP_AFTER_FAILURE] = {"a stop that opens the vault after a failed "
                                   "start",
                                   .file_server = QM_UNTIL_FAILOVER,
                                   .target = QM_UNTIL_SILENCE},
    [QM_JOB_STOP] = {"a stop's save or shutdown", .yield = QM_YIELD_POSTPONE,
                     .file_server = QM_UNTIL_FAILOVER},
    [QM_JOB_QUEUED_START] = {"a queued start", "start", WORKER(QM_RULE_KILL)},
    [QM_JOB_PRECOPY] = {"a pre-copy", "precopy", WORKER(QM_RULE_FINISH)},
    [QM_JOB_PRECOPY_AWAITED] = {"a pre-copy that was asked to finish",
                                "precopy", WORKER(QM_RULE_FINISH),
                                .yield = QM_YIELD_CANCEL,
                                .file_server = QM_UNTIL_FAILOVER},
    [QM_JOB_RECEIVE] = {"a destination's worker", "receive",
                        WORKER(QM_RULE_KILL)},
    [QM_JOB_RECEIVE_LOAD] = {"a destination's worker, before the commit",
                             "receive", WORKER(QM_RULE_KILL),
                             .file_server = QM_UNTIL_OUTAGE},
    [QM_JOB_DATA_BACKUP] = {"a backup", "backup", DATA(QM_RULE_YIELD)},
    [QM_JOB_DATA_OTHER] = {"a snapshot, clone or restore",
                           DATA(QM_RULE_REFUSE)},
};

const qm_job_row *
qm__job_row(qm_job_kind kind)
{
    return &rows[kind];
}
