/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Which node works on a VM: the one that runs it, or the one that holds its
 * working copy while it is off (engine/action/idle-copy.h).
 */
#ifndef QM_HOLDER_H
#define QM_HOLDER_H

#include "ops/remote/remote.h"
#include "ops/lookup/vault-access.h"
#include "pacemaker/model/published.h"

/* Does a quickmigd on @node look after the copies of VMs that are off? */
bool qm__can_hold(const qm_told *told, const char *node);
/* The holder, or the node that should become it.  NULL: none can, or the vault
 * cannot be read.  The caller frees. */
char *qm__choose_holder(const qm_op_context *ctx, const qm_vm_ref *ref,
                        const qm_told *told, qm_record *ret_record);

/* The node for an operation on @vm's data; NULL: this one.  The caller frees.
 */
char *qm__data_node(const qm_op_context *ctx, const char *vm);
bool
qm__data_run(const qm_op_context *ctx, const qm_remote_op *op, const char *vm,
             const void *request, void *ret, GError **error);

/* Has some node define @vm in libvirt.  REFUSED: it is not off. */
bool qm__op_hold(const qm_op_context *ctx, const char *vm, char **ret_node,
                 GError **error);
/* Has the holder, if there is one, store the edits of its copy and update it.
 */
void qm__holder_sync(const qm_op_context *ctx, const qm_vm_ref *ref);
/* Has it remove its copy of a VM that has left the cluster. */
void qm__holder_release(const qm_op_context *ctx, const qm_vm_ref *ref);
/* The first two on this node. */
bool qm__hold_here(const qm_op_context *ctx, const qm_vm_ref *ref, bool claim,
                   GError **error);

extern const qm_remote_op qm__remote_hold;

#endif
