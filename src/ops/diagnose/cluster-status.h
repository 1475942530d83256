/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_CLUSTER_STATUS_H
#define QM_OPS_CLUSTER_STATUS_H

/*
 * One VM's status in a snapshot of the cluster.
 */
#include "outage.h"
#include "failover-status.h"
#include "virt/health-report.h"
#include "ops/lookup/vm-report.h"

/* As Pacemaker and the VM's node report it. */
typedef struct {
    qm_outage *down;     /* why it is down; NULL: it is not, or unknown */
    char *doing;         /* "starting" …; NULL: nothing */
    bool known;          /* @wanted is valid */
    bool wanted;         /* false: its target role is Stopped */
    const char *storage; /* "open" …; NULL: not known, or it does not run */
    qm_guest_health health;
    char *stall;      /* why it waits for storage; NULL: it does not */
    char *no_carrier; /* of a network on its node; NULL: none */
    qm_failover_status *failover; /* NULL: it does not run, or unknown */
} qm_vm_status;

/* @health: as in qm_snapshot. */
qm_guest_health qm__vm_health(GHashTable *health, const qm_vm_report *look);
/* See qm__health_report_stall(); on any node. */
qm_guest_health
qm__vm_stall(GHashTable *health, const char *resource, char **ret_text);
/* Will a node start it when its storage is back? */
bool qm__vm_awaits_storage(GHashTable *health, const char *resource);

void qm__vm_status_read(const qm_snapshot *scene, const qm_vm_report *look,
                        int64_t deadline, qm_vm_status *ret);
/* A qm_vm_status for each qm_vm_report. */
GArray *qm__vm_statuses_read(const qm_op_context *ctx, const qm_snapshot *scene,
                             const GPtrArray *vms);
/* False if unsure. */
bool qm__vm_status_is_same(const qm_vm_status *a, const qm_vm_status *b);
void qm__vm_status_clear(qm_vm_status *standing);

#endif
