/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_CLUSTER_POWER_H
#define QM_OPS_CLUSTER_POWER_H

/*
 * Stops all resources of the cluster, or starts them again.
 */
#include "ops/op.h"

typedef struct {
    bool stop;
    unsigned hold_s; /* they start again after this time; 0: on request */
} qm_cluster_power_request;

typedef struct {
    char *resource;
    char *node;        /* where it is active; NULL: nowhere */
    const char *state; /* qm_state_name(); NULL: its vault is unreadable */
} qm_cluster_power_vm;

/* Returns when Pacemaker is done.  @ret_vms: qm_cluster_power_vm, each VM.
 * REFUSED: a resource has not stopped, or a VM has not started.  After
 * CANCELLED or TIMEOUT, Pacemaker continues. */
bool qm__op_cluster_power(const qm_op_context *ctx,
                          const qm_cluster_power_request *request,
                          GArray **ret_vms, GError **error);

#endif
