/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_MOVE_WITH_STORAGE_H
#define QM_OPS_MOVE_WITH_STORAGE_H

/*
 * The parts of a move that are not in move.c.
 */
#include "move.h"
#include "vault-access.h"

/* Moves @target with its storage resources @carriers: Pacemaker stops (saves)
 * it, moves the storage, and starts (restores) it. */
bool
qm__move_with_storage(const qm_op_context *ctx, const qm_move_request *request,
                      const qm_vm_ref *target, const qm_job *job,
                      const GPtrArray *carriers, qm_move_result *ret,
                      GError **error);

/* Must the move's constraint stay, because other constraints would move the VM
 * off @node again?  Warns if so, except in a drain. */
bool
qm__move_keeps_constraint(const qm_op_context *ctx,
                          const qm_move_request *request, const char *resource,
                          const char *vm, const char *node);
/* Removes the constraint of this move, and no other.  Warns on failure. */
void qm__move_remove_constraint(const qm_op_context *ctx, char *resource,
                                const char *from, const char *to);

#endif
