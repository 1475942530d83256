/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_ARRIVAL_H
#define QM_OPS_ARRIVAL_H

/*
 * Where a VM runs after a migration.  Pacemaker and the vault must agree.
 */
#include "ops/op.h"
#include "ops/lookup/vault-access.h"

typedef struct {
    char *node;   /* it runs there with no action pending; else NULL */
    bool nowhere; /* it does not run, and no action is pending */
} qm_arrival;

/* Polls once.  REFUSED: the resource is blocked.  The caller frees the node. */
bool qm__arrival_poll(const qm_op_context *ctx, const qm_vm_ref *target,
                      qm_arrival *ret, GError **error);

/* Does the record show the VM running on @node?  REFUSED: no. */
bool qm__arrival_confirm(const qm_op_context *ctx, const qm_vm_ref *target,
                         const char *node, GError **error);

#endif
