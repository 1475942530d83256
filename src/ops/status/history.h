/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_HISTORY_H
#define QM_OPS_HISTORY_H

/*
 * What happened to VMs.
 */
#include "ops/lookup/vault-access.h"

typedef struct {
    qm_history entry;
    char *cause; /* the whole of the entry's */
    bool failed; /* it belongs to a start that failed */
} qm_history_item;

typedef struct {
    qm_vm_ref *target;
    qm_vault_info info;
    GArray *entries; /* qm_history_item; NULL: see @error */
    GError *error;
} qm_vm_history;

/* GPtrArray of qm_vm_history.  @vm NULL: all VMs; an unreadable vault is then
 * an element with an error. */
bool qm__op_history(const qm_op_context *ctx, const char *vm, GPtrArray **ret,
                    GError **error);

/* The record says "booted" before the boot, so only later entries show that it
 * failed.  Marks and rewords such entries of @items.  Pure. */
void qm__history_mark_failures(GArray *items);

#endif
