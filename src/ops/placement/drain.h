/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_DRAIN_H
#define QM_OPS_DRAIN_H

/*
 * Empties a node for maintenance, and brings its VMs back.
 */
#include "ops/move/move.h"
#include "ops/plan/planning.h"

typedef struct {
    const char *node;
    qm_batch_options batch; /* its force accepts all harmful effects */
    bool dry_run;
    bool stay; /* undrain: do not migrate the VMs back */
} qm_drain_request;

/* Zero a result before the call, and clear its plan even on failure. */
typedef struct {
    qm_node_plan plan;
    bool refused;   /* because of the plan's effects; nothing was changed */
    unsigned moved; /* how many VMs it had */
} qm_drain_result;

/* True, unless it is a dry run: the node is in standby and safe to switch off.
 */
bool qm__op_drain(const qm_op_context *ctx, const qm_drain_request *request,
                  qm_drain_result *ret, GError **error);

typedef struct {
    qm_node_plan plan;
    bool refused;
    bool up;        /* false: the node was found unable to run VMs */
    unsigned moved; /* VMs that returned */
    GStrv
        stayed; /* resources that did not; the caller frees.  NULL: no result */
} qm_undrain_result;

/* REFUSED, with a result: some VMs did not return. */
bool qm__op_undrain(const qm_op_context *ctx, const qm_drain_request *request,
                    qm_undrain_result *ret, GError **error);

/* NOT_FOUND: the cluster has no such node. */
bool
qm__require_node(const qm_op_context *ctx, const char *name, GError **error);
/* For both commands.  REFUSED: a migration of @plan would fail. */
bool qm__drain_check_migrations(const qm_op_context *ctx,
                                const qm_drain_request *request,
                                const qm_node_plan *plan, GError **error);

#endif
