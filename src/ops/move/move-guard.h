/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_MOVE_GUARD_H
#define QM_OPS_MOVE_GUARD_H

/*
 * The steps of a move that consult Pacemaker.
 */
#include "move.h"
#include "pacemaker/cluster.h"

/* Is there something to move, and is @node up?  Sets @job's resource and nodes.
 */
bool qm__move_check(const qm_op_context *ctx, qm_cluster *cluster,
                    const char *resource, const char *node, qm_job *job,
                    GError **error);
/* The best destination, and the effects of a move there.  @request->node is
 * preferred. */
bool qm__move_choose(const qm_op_context *ctx, const qm_move_request *request,
                     const char *resource, char **ret_node,
                     GPtrArray **ret_effects, GError **error);
/* REFUSED: the move is impossible, or harmful and not forced.  @effects: those
 * from above, or NULL; then it is set. */
bool qm__move_approve(const qm_op_context *ctx, const qm_move_request *request,
                      const qm_job *job, GPtrArray **effects, GError **error);
/* Adds its constraint, unless that would now do more harm than @accepted. */
bool qm__move_add_constraint(const qm_op_context *ctx,
                             const qm_move_request *request, const qm_job *job,
                             const GPtrArray *accepted, GError **error);
/* Must the constraint stay, because other constraints would move the VM off
 * @node again?  Warns if so, unless @quiet. */
bool qm__move_keeps_constraint(const qm_op_context *ctx, const char *resource,
                               const char *node, bool quiet);
/* Removes the constraint of this move, and no other.  Warns on failure. */
void qm__move_remove_constraint(const qm_op_context *ctx, const char *resource,
                                const char *from, const char *to);
/* Sets the error for a VM that Pacemaker has left on @node; returns false. */
bool qm__move_refuse_unmoved(const qm_op_context *ctx, const qm_job *job,
                             const char *node, GError **error);

#endif
