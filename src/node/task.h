/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NODE_TASK_H
#define QM_NODE_TASK_H

/*
 * A task is work that may take long or hang, and whose end the daemon does not
 * await.  It runs in a process of its own, `quickmigd --task`.  roles.c has the
 * table.  Whoever needs a task's output runs it with qm__task_environment().
 */
#include "engine/local.h"

typedef enum {
    QM_TASK_CHECK,
    QM_TASK_MIGRATE,
    QM_TASK_FINISH,
    QM_TASK_EVACUATE,
    QM_TASK_BALANCE,
    QM_TASK_WITNESS,
    QM_TASK_MONITOR,
    QM_TASK_END_RESERVED,
    QM_TASK_END_RBD,
    QM_TASK_HEALTH,
    QM_TASK_IDLE_COPIES,
    QM_TASK_BACKUPS,
    QM_TASK_DEFINE,
    QM_TASK_REHEARSE,
    QM_TASK_COUNT
} qm_task;

/* @subject: usually a resource or UUID; empty if it is the node. */
typedef bool qm_task_function(const char *subject, GError **error);

typedef struct {
    const char *name;
    qm_task_function *run;
    unsigned timeout_s; /* it is killed after that; 0: never */
    /* Several may run for one subject.  It needs no lock, and so no space. */
    bool concurrent;
} qm_task_row;

extern const qm_task_row qm__tasks[QM_TASK_COUNT];

/* @settings: as in qm_role_order; may be NULL.  False: that was logged. */
bool
qm__task_start(qm_task task, const char *subject, const char *const *settings);
/* Neither works for a concurrent task. */
bool qm__task_is_running(qm_task task, const char *subject);
void qm__task_kill(qm_task task, const char *subject);

int qm__task_main(void);
/* The note of the VM whose UUID is @subject.  False: it has left this node. */
bool qm__task_vm(const char *subject, qm_local *ret);

#endif
