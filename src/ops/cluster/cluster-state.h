/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLUSTER_CLUSTER_STATE_H
#define QM_CLUSTER_CLUSTER_STATE_H

/*
 * The cluster at one moment.
 */
#include "ops/op.h"
#include "rating/planner.h"
#include "pacemaker/model/cib-model.h"
#include "pacemaker/model/status-model.h"
#include "pacemaker/sbd.h"

/* What follows if a node fails. */
typedef struct {
    const qm_capacity_node *node;
    GPtrArray *stopped;      /* qm_effect: resources that would be down */
    qm_simulation *after;    /* both NULL: it was not simulated */
    GPtrArray *without_room; /* char *: those for which there is no capacity */
    char *memory_fix;        /* if Pacemaker ignores that; may be NULL */
    GError *error;           /* used while it is simulated */
} qm_node_failure_plan;

typedef struct {
    qm_cib *cib;
    qm_status *monitor; /* both NULL: it does not answer */
    /* The nodes' reports; NULL until qm__snapshot_add_reports(). */
    qm_told *told;
    qm_readiness *readiness;
    GHashTable *health; /* node to its health report; NULL: unknown */
    GStrv quorum_needs; /* as qm__quorum_needs(); NULL: unknown */
    qm_watchdog watchdog;
    qm_capacity *capacity;
    GArray *failures; /* qm_node_failure_plan, of each host */
    bool coupled;     /* VMs have dependencies, or compete for capacity */
} qm_snapshot;

bool
qm__snapshot_read(const qm_op_context *ctx, qm_snapshot *ret, GError **error);
/* What cannot be read stays unknown. */
void qm__snapshot_add_reports(const qm_op_context *ctx, qm_snapshot *snapshot);
/* Its pure part: @capacity, and @failures as far as the agent decides them. */
void qm__snapshot_add_capacity(qm_snapshot *snapshot);
/* Then lets the scheduler complete @failures.  That costs several runs for each
 * node, so without @always it is done only where VMs depend on other resources
 * or compete for capacity. */
bool qm__snapshot_simulate(const qm_op_context *ctx, qm_snapshot *snapshot,
                           bool always, GError **error);
void qm__snapshot_clear(qm_snapshot *snapshot);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_snapshot, qm__snapshot_clear)

/* Calls @function for each element, on all CPUs. */
void qm__for_each_parallel(GArray *array, GFunc function, gpointer data);

#endif
