/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_MOVE_WITH_STORAGE_H
#define QM_OPS_MOVE_WITH_STORAGE_H

/*
 * The move of a VM whose storage Pacemaker moves, too.
 */
#include "move.h"
#include "ops/vault/vault-access.h"

/* Moves @target with its storage resources @carriers: Pacemaker stops (saves)
 * it, moves the storage, and starts (restores) it.  @effects: as approved. */
bool
qm__move_with_storage(const qm_op_context *ctx, const qm_move_request *request,
                      const qm_vm_ref *target, const qm_job *job,
                      const GPtrArray *effects, const GPtrArray *carriers,
                      qm_move_result *ret, GError **error);

#endif
