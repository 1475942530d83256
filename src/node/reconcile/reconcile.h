/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_RECONCILE_H
#define QM_RECONCILE_H

/*
 * Brings VMs back without an administrator; see doc/internals/reconciler.md.
 */
#include "node/task.h"
#include "pacemaker/model/cib-model.h"

/* In the daemon.  A poll starts a pass if one is due. */
void qm__reconcile_begin(void);
void qm__reconcile_poll(void);
void qm__reconcile_end(void);
/* `quickmigd --reconcile`.  Its exit code is the seconds until the next pass.
 */
int qm__reconcile_main(void);
/* While the daemon does not run, tells a node that has lost its storage whether
 * this one reaches it. */
qm_task_function qm__task_witness;
/* tasks.c */
qm_task_function qm__task_check, qm__task_migrate, qm__task_finish;

/* Migrations that a survey asks for; see migrations.c. */
typedef enum { QM_EVACUATION = 1, QM_BALANCING = 2 } qm_migrations;

void qm__migrations_request(qm_migrations kind);
qm_task_function qm__task_evacuate, qm__task_balance;

/* Adds the VMs whose start waits for storage to a health report. */
void qm__reconcile_report_waiting(GString *entries);

/* define.c.  Starts the task if a resource in @cib needs it.
 * True: one may need it soon, after its probes or its start. */
bool qm__defines_start(const qm_cib *cib);
/* An empty subject: all resources that are due. */
qm_task_function qm__task_define;

#endif
