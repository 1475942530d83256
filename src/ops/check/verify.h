/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_VERIFY_H
#define QM_OPS_VERIFY_H

/*
 * Has the nodes rehearse the failover of VMs now.
 */
#include "ops/diagnose/failover-status.h"

typedef struct {
    const char *const *vms; /* empty: all */
    const char *node;       /* NULL: all that are available */
} qm_verify_request;

typedef struct {
    char *node;
    qm_rehearsal *result;
} qm_verified_node;

typedef struct {
    char *resource;
    char *owner;                  /* the node that runs it; NULL: none */
    GPtrArray *nodes;             /* qm_verified_node, without the owner */
    qm_failover_status *failover; /* NULL: its resource is gone */
    bool ok; /* all rehearsals passed, and it has a place on another node */
} qm_verified_vm;

typedef struct {
    GPtrArray *vms; /* qm_verified_vm */
} qm_verify_result;

/* A failed rehearsal is a result, not an error.  The results are in the CIB
 * when this returns. */
bool qm__op_verify(const qm_op_context *ctx, const qm_verify_request *request,
                   qm_verify_result *ret, GError **error);
void qm__verify_result_clear(qm_verify_result *result);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_verify_result, qm__verify_result_clear)

#endif
