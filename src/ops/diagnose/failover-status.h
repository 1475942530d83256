/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_FAILOVER_STATUS_H
#define QM_OPS_FAILOVER_STATUS_H

/*
 * Where a running VM could start if its node failed: the rehearsals, each
 * node's periodic check, and what Pacemaker allows.  Where the snapshot has the
 * scheduler's answer, that decides; the blockers only explain it.  Pure.
 */
#include "blocker.h"
#include "ops/cluster/cluster-state.h"

typedef enum {
    QM_FAILOVER_UNVERIFIED,
    QM_FAILOVER_READY,
    QM_FAILOVER_FAILED,   /* a start would fail */
    QM_FAILOVER_EXCLUDED, /* Pacemaker would not try */
} qm_failover_state;

/* "unverified", "ready", "failed" or "excluded" */
const char *qm__failover_state_name(qm_failover_state state);

typedef struct {
    char *node;
    qm_failover_state state;
    char *reason, *fix; /* NULL if it is ready */
    char *inspected;    /* as in qm_rehearsal */
    int64_t time;       /* of its last rehearsal, µs since 1970; 0: never */
    bool conclusive;    /* that rehearsal passed or failed */
    bool defect;        /* it is ruled out, and hardly on purpose */
} qm_failover_node;

typedef struct {
    /* The best of the nodes'; EXCLUDED also if the whole cluster prevents it.
     */
    qm_failover_state state;
    char *owner;
    GArray *nodes;     /* qm_failover_node: all but the owner */
    char *text;        /* "can fail over to n2, n3" */
    const char *cause; /* the end of @text, if it cannot; else NULL */
    char *fix;         /* NULL if it is ready */
    bool general;      /* the cause is not specific to this VM's placement */
    bool configured; /* … and it is a setting, which doctor checks by itself */
    int64_t time;    /* of the oldest rehearsal that @text relies on; 0: none */
} qm_failover_status;

/* NULL: @resource does not run.  @snapshot needs its reports. */
qm_failover_status *
qm__failover_status_new(const qm_snapshot *snapshot, const char *resource);
/* The same, also if it does not run: it has no owner then. */
qm_failover_status *
qm__failover_status_of(const qm_snapshot *snapshot, const qm_status_rsc *vm);
void qm__failover_status_free(qm_failover_status *status);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_failover_status, qm__failover_status_free)
/* Either may be NULL. */
bool qm__failover_status_equal(const qm_failover_status *a,
                               const qm_failover_status *b);
unsigned
qm__failover_count(const qm_failover_status *status, qm_failover_state state);
/* Its text with the age: "… (rehearsed 3 h ago)".  The caller frees. */
char *qm__failover_describe(const qm_failover_status *status, int64_t now);

/* "no capacity for a, b; c is down (no quorum)"; NULL: all resources would run.
 * The caller frees. */
char *qm__failure_plan_text(const qm_node_failure_plan *plan);
/* qm_blocker: each node whose failure would leave a VM down or without
 * capacity, or that lacks a utilization attribute which a VM needs. */
GPtrArray *qm__capacity_findings(const qm_snapshot *snapshot);

#endif
