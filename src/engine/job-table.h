/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_JOB_TABLE_H
#define QM_JOB_TABLE_H

/*
 * What happens to a running job when another one, or a failover, has to wait
 * for it.  Pure.  The architecture page shows this table.
 */

/* A VM has two, because a backup runs beside monitors. */
typedef enum { QM_SLOT_GUEST, QM_SLOT_DATA } qm_slot;

/* A job, in one of its phases. */
typedef enum {
    QM_JOB_PLAIN,
    QM_JOB_PROBE_OPEN,
    QM_JOB_ACTION,
    QM_JOB_START_OPEN,
    QM_JOB_START,
    QM_JOB_MIGRATE_FROM,
    QM_JOB_MIGRATE_TO,
    QM_JOB_STOP_AFTER_FAILURE,
    QM_JOB_STOP,
    QM_JOB_QUEUED_START,
    QM_JOB_PRECOPY,
    QM_JOB_PRECOPY_AWAITED,
    QM_JOB_RECEIVE,
    QM_JOB_RECEIVE_LOAD,
    QM_JOB_DATA_BACKUP,
    QM_JOB_DATA_OTHER,
    QM_JOB_KINDS
} qm_job_kind;

typedef enum {
    QM_BY_START_OR_STOP,
    QM_BY_MIGRATION, /* on its source */
    QM_BY_OTHER,
    QM_NEWCOMERS
} qm_newcomer;

typedef enum {
    QM_RULE_WAIT,
    QM_RULE_WAIT_IF_ALIVE, /* kill it if its heartbeat has stopped */
    QM_RULE_KILL,
    QM_RULE_FINISH, /* ask it to, if it has the same purpose; else kill it */
    QM_RULE_YIELD,  /* ask it to, and kill it if it does not */
    QM_RULE_REFUSE,
    QM_RULE_BESIDE,
} qm_job_rule;

typedef enum {
    QM_YIELD_NEVER,
    QM_YIELD_RETRY,      /* it fails, if quickmigd is there to retry it */
    QM_YIELD_BACKGROUND, /* it becomes a queued start */
    QM_YIELD_POSTPONE,   /* quickmigd repeats it */
    QM_YIELD_REPEAT,     /* Pacemaker repeats it */
    QM_YIELD_CANCEL,
} qm_job_yield;

/* When it stops waiting for storage that does not answer. */
typedef enum {
    QM_UNTIL_DEADLINE,
    QM_UNTIL_FAILOVER,
    QM_UNTIL_RETRY,     /* a failover waits, and quickmigd can retry */
    QM_UNTIL_NODE_LEFT, /* lately */
    QM_UNTIL_OUTAGE,    /* it has lasted QM_OUTAGE_PATIENCE */
    QM_UNTIL_SILENCE,
} qm_job_patience;

typedef struct {
    const char *text;
    /* The name in its record.  NULL: it has none, so nobody can interrupt it
     * from outside. */
    const char *record;
    qm_slot slot;
    qm_job_rule rules[QM_NEWCOMERS];
    qm_job_yield yield;
    qm_job_patience file_server, target; /* an iSCSI target, or Ceph */
} qm_job_row;

const qm_job_row *qm__job_row(qm_job_kind kind);

#endif
