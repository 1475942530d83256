/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_EXPLAIN_H
#define QM_OPS_EXPLAIN_H

/*
 * Queries the cluster for the reason why an operation on a VM gets nowhere.
 */
#include "blocker.h"
#include "ops/diagnose/cluster-status.h"

/* Why Pacemaker starts nothing at all; NULL: no reason is known. */
qm_blocker *qm__blocker_query(const qm_op_context *ctx);
/* Adds that reason to a TIMEOUT or IO error of Pacemaker's tools. */
void qm__blocker_prefix(const qm_op_context *ctx, GError **error);

/* These set a REFUSED error with the cause and its fix, and return false. */
bool qm__refuse_down(const qm_op_context *ctx, const qm_vm_ref *vm,
                     const char *name, GError **error);
bool qm__refuse_unmanaged(const qm_op_context *ctx, const char *name,
                          GError **error);

#endif
