/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_PROTECT_MANY_H
#define QM_OPS_PROTECT_MANY_H

/*
 * Protects several VMs.  One that fails does not keep the
 * others from being protected.
 */
#include "protect.h"

typedef enum {
    QM_OUTCOME_PROTECTED, /* or would be, in a dry run */
    QM_OUTCOME_SKIPPED,   /* not suitable; nothing was changed */
    QM_OUTCOME_FAILED,
} qm_protect_outcome;

typedef struct {
    char *vm;
    qm_protect_outcome outcome;
    char *vault;  /* NULL: none */
    char *node;   /* where it runs; NULL: nowhere, or not known */
    char *reason; /* unless it is protected */
    GStrv steps;  /* of a conversion, in a dry run */
    qm_handover_plan handover;
} qm_protect_item;

/* The cluster's VirtualDomain resources, and every other unprotected VM of this
 * host's libvirt; one that is off stays off.
 * @request names no VM and no vault.  @ret: GPtrArray of qm_protect_item. */
bool
qm__op_protect_all(const qm_op_context *ctx, const qm_protect_request *request,
                   GPtrArray **ret, GError **error);
/* Recreates the resources of the vaults in @pool (NULL: in all pools) that have
 * none.  A VM that was running or saved is started. */
bool qm__op_pool_recover(const qm_op_context *ctx, const char *pool,
                         bool dry_run, GPtrArray **ret, GError **error);

#endif
