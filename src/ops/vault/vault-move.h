/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_VAULT_MOVE_H
#define QM_OPS_VAULT_MOVE_H

/*
 * Moves the vault of a VM that runs or is off.
 */
#include "ops/remote/remote.h"
#include "pacemaker/model/cib-model.h"

typedef struct {
    const char *vm;
    const char *vault; /* the new address; NULL: in a pool */
    const char *pool;  /* its name; NULL: the only one that suits */
    bool force;        /* overwrite other data at the new address */
} qm_vault_move_request;

typedef struct {
    char *resource;
    char *from, *to; /* addresses; the same if there was nothing to do */
} qm_vault_move_result;

/* For qm__remote_run().  Clear the result even on failure. */
extern const qm_remote_op qm__remote_vault_move;
QM_DEFINE_RESULT_CLEANUP(qm_vault_move_result, qm__remote_vault_move)

/* Has the command died, and is it for @self, this node, to recover? */
bool qm__vault_move_is_abandoned(const qm_cib *cib, const char *resource,
                                 const char *self);
/* Finishes such a move after its commit, or else undoes it.  Succeeds if there
 * is none. */
bool qm__vault_move_recover(const qm_op_context *ctx, const char *resource,
                            GError **error);

#endif
