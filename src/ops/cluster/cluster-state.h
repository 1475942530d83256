/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLUSTER_CLUSTER_STATE_H
#define QM_CLUSTER_CLUSTER_STATE_H

/*
 * The cluster at one moment.
 */
#include "ops/op.h"
#include "rating/readiness.h"
#include "pacemaker/model/cib-model.h"
#include "pacemaker/model/status-model.h"
#include "pacemaker/sbd.h"

typedef struct {
    qm_cib *cib;
    qm_status *monitor; /* both NULL: it does not answer */
    /* The nodes' reports; NULL until qm__snapshot_add_reports(). */
    qm_told *told;
    qm_readiness *readiness;
    GHashTable *health; /* node to its health report; NULL: unknown */
    GStrv quorum_needs; /* as qm__quorum_needs(); NULL: unknown */
    qm_watchdog watchdog;
    GHashTable *capacities; /* for qm__blockers_of_failover() */
} qm_snapshot;

bool
qm__snapshot_read(const qm_op_context *ctx, qm_snapshot *ret, GError **error);
/* What cannot be read stays unknown. */
void qm__snapshot_add_reports(const qm_op_context *ctx, qm_snapshot *snapshot);
void qm__snapshot_clear(qm_snapshot *snapshot);

#endif
