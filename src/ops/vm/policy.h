/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_POLICY_H
#define QM_OPS_POLICY_H

/*
 * A VM's priority, home node, start order and the VMs that it is kept apart
 * from.  They are an ordinary meta attribute and ordinary constraints.
 */
#include "ops/op.h"

typedef struct {
    int priority;
    char *home;        /* NULL: none */
    GStrv apart;       /* resources */
    GStrv after;       /* likewise */
    GStrv constraints; /* its other colocations and orders, and its group, in
                          words */
} qm_policy;

/* NULL leaves a setting as it is; empty removes it. */
typedef struct {
    const char *vm;
    const char *priority;
    const char *home;
    const char *apart; /* VMs, separated by commas */
    const char *after; /* likewise */
    bool force;        /* even if resources would stop or restart */
    bool dry_run;
} qm_policy_request;

typedef struct {
    qm_policy policy;   /* with the change */
    bool changed;       /* or would be, in a dry run */
    GPtrArray *effects; /* qm_effect: what Pacemaker does because of it */
} qm_policy_result;

bool qm__policy_read(const qm_op_context *ctx, const char *resource,
                     qm_policy *ret, GError **error);
bool
qm__op_set_policy(const qm_op_context *ctx, const qm_policy_request *request,
                  qm_policy_result *ret, GError **error);
void qm__policy_clear(qm_policy *policy);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_policy, qm__policy_clear)
void qm__policy_result_clear(qm_policy_result *result);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_policy_result, qm__policy_result_clear)

#endif
