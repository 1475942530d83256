/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_LOCAL_VM_H
#define QM_OPS_LOCAL_VM_H

/*
 * A VM that runs on this node or is off, for the operations on its disks.
 */
#include "ops/op.h"
#include "pacemaker/cib.h"
#include "ops/lookup/vault-access.h"
#include "engine/engine.h"
#include "engine/local.h"

typedef struct {
    const qm_op_context *ctx;
    qm_vm_ref *target;
    qm_vault *vault; /* for reading; closed before it is written */
    qm_vault_info info;
    qm_record record;
    char *xml;
    qm_node self;
    qm_engine *engine; /* NULL: not opened */
} qm_local_vm;

/* Finds the VM that is named first.  REFUSED: it is elsewhere. */
bool qm__local_vm_open(qm_local_vm *j, const char *vm, GError **error);
/* TIMEOUT: a file server of its disks hangs, and would block QEMU or a tool. */
bool qm__local_vm_need_storage(const qm_local_vm *j, GError **error);
/* Opens @j->engine, which reads the VM's state again under its lock. */
bool qm__local_vm_engine(qm_local_vm *j, const char *action, GError **error);
void qm__local_vm_clear(qm_local_vm *j);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_local_vm, qm__local_vm_clear)

/* If the VM runs on this node, or is off: brings its vault and libvirt's
 * working copy in step now, instead of at the next monitor.  A failure is only
 * a warning.  The caller holds neither the VM's lock nor its vault. */
void qm__local_vm_sync(const qm_op_context *ctx, const qm_vm_ref *target);

#endif
