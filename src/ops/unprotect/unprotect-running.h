/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_UNPROTECT_UNPROTECT_RUNNING_H
#define QM_UNPROTECT_UNPROTECT_RUNNING_H

/*
 * Unprotects a running guest, or a VM whose resource becomes a VirtualDomain
 * again.  Repeating the command finishes an interrupted run.
 */
#include "virt/vm-define.h"
#include "ops/op.h"
#include "ops/vault/vault-access.h"
#include "ops/resource/virtual-domain.h"
#include "ops/protect/handover-plan.h"

typedef struct {
    const qm_op_context *ctx;
    const qm_vm_ref *target; /* its resource */
    const char *node;        /* this one */
    const char *name;        /* the VM's */
    const uint8_t *uuid;
    const char *xml;     /* the vault's, with secrets */
    const qm_vd *before; /* what the resource was; NULL: there was none */
    qm_handover_plan *handover;
} qm_hand_back;

/* Returns the guest to libvirt and sets its record to OFF.  @forget removes
 * the resource unless it was a VirtualDomain.  An error names the guest's
 * state. */
bool qm__hand_back(const qm_hand_back *l,
                   bool (*forget)(void *opaque, GError **error), void *opaque,
                   GError **error);
typedef struct {
    qm_vd *vd; /* the caller frees; NULL: there was nothing to finish */
    qm_node node;
    bool runs;
} qm_handed_back;

/* Finishes a hand-back of VM @name that was interrupted after its resource had
 * become a VirtualDomain again. */
bool qm__hand_back_finish(const qm_op_context *ctx, const char *name,
                          qm_handed_back *ret, GError **error);
/* A VM that is off, and whose disks are free: its resource is VirtualDomain's
 * again. */
bool qm__hand_back_off(const qm_hand_back *l, GError **error);

#endif
