/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_MOVE_GUARD_H
#define QM_OPS_MOVE_GUARD_H

/*
 * The steps of a move that consult Pacemaker.
 */
#include "move.h"
#include "ops/vault/vault-access.h"
#include "pacemaker/cluster.h"
#include "boot-watch.h"
#include "stall-watch.h"

/* The working state of a move. */
typedef struct {
    const qm_op_context *ctx;
    const qm_move_request *request;
    qm_vm_ref *target; /* resource and vault */
    qm_cluster *cluster;
    qm_peer *peer;
    qm_boot_watch boots;
    qm_stall_watch stall;
    GArray *moves;
    GPtrArray *effects; /* as simulated */
    qm_job job;         /* identifies the migration in messages */
    int64_t began, deadline;
    int64_t begin_by; /* Pacemaker starts the migration by then, or never */
    bool constrained; /* our location constraint may exist */
    const char *cancelled; /* the reason; NULL: not cancelled */
    bool mode_set;         /* the source node has the mode attribute */
    bool done;             /* the destination has reported success */
    bool tied;             /* other resources move, too */
    bool idle;             /* Pacemaker has become idle since the move */
} qm_mover;

/* Is there something to move, and is @node up?  Sets the job's resource and
 * nodes. */
bool qm__move_check(qm_mover *v, const char *node, GError **error);
/* The best destination, and the effects of a move there.  The requested node is
 * preferred. */
bool qm__move_choose(qm_mover *v, char **ret_node, GError **error);
/* REFUSED: the move is impossible, or harmful and not forced.  Sets the
 * effects, unless qm__move_choose() has. */
bool qm__move_approve(qm_mover *v, GError **error);
/* Adds its constraint, unless that would now do more harm than approved. */
bool qm__move_add_constraint(const qm_mover *v, GError **error);
/* Must the constraint stay, because other constraints would move the VM off
 * @node again?  Warns if so, unless @quiet. */
bool qm__move_keeps_constraint(const qm_op_context *ctx, const char *resource,
                               const char *node, bool quiet);
/* Removes the constraint of this move, and no other.  Warns on failure. */
void qm__move_remove_constraint(const qm_op_context *ctx, const char *resource,
                                const char *from, const char *to);
/* Sets the error for a VM that Pacemaker has left on @node; returns false. */
bool
qm__move_refuse_unmoved(const qm_mover *v, const char *node, GError **error);

#endif
