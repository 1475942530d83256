/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NODE_REHEARSALS_H
#define QM_NODE_REHEARSALS_H

/*
 * quickmigd's failover rehearsals: which are due, running them one at a time,
 * and this node's results.
 */
#include "base/runtime.h"
#include "hints/peer.h"
#include "rating/readiness.h"
#include "task.h"

/* --- rehearsal-results.c: files below /run/quickmig/rehearsal ------------- */

/* The caller frees. */
char *qm__rehearsal_path(const char *file);
/* What the survey last saw of all that the VM's start depends on. */
char *qm__rehearsal_inputs(const char *resource);
/* NULL: there is none. */
qm_rehearsal *qm__rehearsal_load(const char *resource);
/* @inputs: as they were before the rehearsal began. */
void qm__rehearsal_store(const char *resource, const qm_rehearsal *result,
                         const char *inputs);
/* The lock file "publish"; NULL: it is still held at @deadline. */
qm_lock *qm__rehearsals_lock(int64_t deadline);
/* The caller holds that lock, unless somebody else hangs with it. */
void qm__rehearsals_publish(int64_t deadline);

/* --- rehearsal-run.c ------------------------------------------------------ */

/* For `quickmigd --rehearsals`: the resources, separated by spaces. */
#define QM_REHEARSE_REQUESTED "QM_REHEARSE_REQUESTED"
#define QM_REHEARSE_DUE       "QM_REHEARSE_DUE"

/* Among the due ones, the migration test.  No resource has such a name. */
#define QM_DUE_MIGRATION_TEST ":migration"

/* `quickmigd --rehearsals`: sweeps, then runs a batch.  One of due rehearsals
 * ends early when its standard input is closed. */
int qm__rehearsals_main(void);
/* One of the batch.  It prints its result, or the cause of having none; nothing
 * if the cluster has no such resource. */
qm_task_function qm__task_rehearse;

/* --- rehearsals.c: in the daemon ------------------------------------------ */

void qm__rehearsals_begin(void);
/* Starts the next batch, if there is one. */
void qm__rehearsals_poll(void);
void
qm__rehearsals_handle(qm_peer *peer, uint32_t self, const qm_message *message);
/* Withdraws the results: nothing would mark them as outdated. */
void qm__rehearsals_end(void);

#endif
