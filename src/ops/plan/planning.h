/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_PLANNING_H
#define QM_OPS_PLANNING_H

/*
 * Connects the planner to the real cluster, for the operations that move VMs.
 */
#include "base/runtime.h"
#include "ops/op.h"
#include "rating/planner.h"

/* A planner for the cluster as it is now.  @rated: it can choose
 * destinations. */
bool qm__planner_query(const qm_op_context *ctx, bool rated, qm_planner **ret,
                       GError **error);
/* Prepares @p for plans of node failures.  Warns if the votes are unknown. */
void qm__planner_query_quorum(const qm_op_context *ctx, qm_planner *p);

/* Held from the last simulation of a change until it is in the CIB, so that
 * parallel moves on this node see each other.  @ret may be set to NULL. */
bool qm__placement_lock(qm_lock **ret, GError **error);

/* REFUSED: there are harmful @effects, and no @force.  The message begins with
 * @what. */
bool qm__effects_accept(const GPtrArray *effects, bool force, const char *what,
                        GError **error);
/* REFUSED: @effects harm a resource that the @accepted ones did not. */
bool qm__effects_recheck(const GPtrArray *effects, const GPtrArray *accepted,
                         const char *what, GError **error);
/* Reports all effects but the plain migrations that were asked for. */
void qm__effects_announce(const qm_op_context *ctx, const GPtrArray *effects,
                          bool dry_run);
/* The same, then asks if any is harmful.  With nobody to ask, force is enough.
 */
bool qm__effects_confirm(const qm_op_context *ctx, const GPtrArray *effects,
                         GError **error);

/* Before @vm is started, stopped or both.  REFUSED: another VM would be
 * interrupted, or that is not confirmed; see qm__effects_accept(). */
bool qm__approve_power(const qm_op_context *ctx, const char *vm, bool start,
                       bool stop, bool force, bool dry_run, GError **error);

/* Adds the constraints of @plan's pinned moves, and puts @standby (may be NULL)
 * into standby, in one change of the CIB. */
bool qm__plan_apply(const qm_planner *p, const qm_node_plan *plan,
                    const char *standby, GError **error);

#endif
