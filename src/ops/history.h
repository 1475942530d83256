/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_HISTORY_H
#define QM_OPS_HISTORY_H

/*
 * What happened to VMs.
 */
#include "vault-access.h"

typedef struct {
    qm_vm_ref *target;
    qm_vault_info info;
    GArray *entries; /* qm_history; NULL: see @error */
    GError *error;
} qm_vm_history;

/* GPtrArray of qm_vm_history.  @vm NULL: all VMs; an unreadable vault is then
 * an element with an error. */
bool qm__op_history(const qm_op_context *ctx, const char *vm, GPtrArray **ret,
                    GError **error);

#endif
