/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_CLUSTER_STATUS_H
#define QM_OPS_CLUSTER_STATUS_H

/*
 * A snapshot of the cluster, and one VM's status in it.
 */
#include "vm-report.h"
#include "op.h"

/* The cluster as it is at one moment. */
typedef struct {
    xmlDoc *cib_doc, *monitor_doc;
    xmlNode *cib, *monitor; /* both NULL: it does not answer */
    GHashTable *storage;    /* node -> published state of its VMs' disks */
} qm_snapshot;

bool
qm__snapshot_read(const qm_op_context *ctx, qm_snapshot *ret, GError **error);
void qm__snapshot_clear(qm_snapshot *scene);

/* As Pacemaker and the VM's node report it. */
typedef struct {
    qm_outage *down;     /* why it is down; NULL: it is not, or unknown */
    char *doing;         /* "starting" …; NULL: nothing */
    bool known;          /* @wanted is valid */
    bool wanted;         /* false: its target role is Stopped */
    const char *storage; /* "open" …; NULL: not known, or it does not run */
} qm_vm_status;

void qm__vm_status_read(const qm_snapshot *scene, const qm_vm_report *look,
                        int64_t deadline, qm_vm_status *ret);
/* False if unsure. */
bool qm__vm_status_is_same(const qm_vm_status *a, const qm_vm_status *b);
void qm__vm_status_clear(qm_vm_status *standing);

#endif
