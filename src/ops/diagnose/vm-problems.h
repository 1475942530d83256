/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_VM_PROBLEMS_H
#define QM_OPS_VM_PROBLEMS_H

/*
 * What is wrong with a running VM's health, network, failover and definition,
 * in the words that status, doctor and the Cockpit page share.  Pure.
 */
#include "ops/diagnose/cluster-status.h"

typedef enum {
    QM_PROBLEM_HEALTH,
    QM_PROBLEM_NETWORK,
    QM_PROBLEM_FAILOVER,
    QM_PROBLEM_DEFINITION,
    QM_PROBLEM_BACKUP,
} qm_problem_topic;

typedef struct {
    qm_problem_topic topic;
    bool error; /* else a warning */
    char *text, *fix;
} qm_vm_problem;

/* "health", "network", "failover", "definition" or "backup" */
const char *qm__problem_topic_name(qm_problem_topic topic);
/* GArray of qm_vm_problem.  Without what prevents the failover of all VMs.
 * @now: µs since 1970. */
GArray *qm__vm_problems(const qm_vm_report *vm, const qm_vm_status *status,
                        int64_t now);
/* Only those of the topics "definition" and "backup". */
GArray *qm__definition_problems(const qm_vm_report *vm);
/* NULL: it is not.  Its vault was read.  The caller frees. */
char *qm__backup_overdue(const qm_vm_report *vm, int64_t now);

#endif
