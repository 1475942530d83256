/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PROTECT_PROTECT_RUNNING_H
#define QM_PROTECT_PROTECT_RUNNING_H

/*
 * Protects a running guest.  Its resource is created or changed once the guest
 * is quickmig's.  Repeating the command finishes an interrupted run.
 */
#include "domain/domxml.h"
#include "virt/vm-define.h"
#include "ops/op.h"
#include "ops/resource/resource-plan.h"
#include "ops/vault/vault-access.h"
#include "ops/resource/virtual-domain.h"
#include "handover-plan.h"

typedef struct {
    const qm_op_context *ctx;
    const qm_vm_config *plan;
    const char *node; /* this one */
    qm_vm *vm;
    const char *xml;      /* its definition, with secrets */
    const qm_domxml *dom; /* the same */
    unsigned defined;     /* qm_defined */
    const qm_vd *before;  /* its resource under VirtualDomain; NULL: none */
    bool live;            /* it has its memory, here or in its vault */
    bool stopped;         /* leave it saved */
    qm_handover_plan *handover;
} qm_takeover;

/* Is VirtualDomain's VM here, or nowhere?  REFUSED: it is elsewhere, or
 * something is done to it. */
bool qm__takeover_check(const qm_op_context *ctx, const qm_vd *before,
                        const char *node, GError **error);
/* Was a takeover interrupted here?  @record: last owned by this node. */
bool qm__takeover_begun(const qm_record *record, const uint8_t *uuid);
/* The XML of a VM that libvirt does not know here: VirtualDomain's, or that of
 * an interrupted takeover.  NULL: there is none. */
char *qm__takeover_xml(const qm_op_context *ctx, const qm_vd *before,
                       const char *vault, const char *name);

/* Requires a prepared vault.  Afterwards Pacemaker manages the resource.  An
 * error names the guest's state. */
bool qm__take_over(const qm_takeover *t, GError **error);

/* Removes libvirt's definition, if any, but keeps the file that @before (may be
 * NULL) starts the VM from. */
bool qm__takeover_undefine(const qm_op_context *ctx, qm_vm *vm,
                           const qm_vd *before, GError **error);

/* Adds to @error how to finish with the still unmanaged resource.  Returns
 * false. */
bool qm__takeover_later(const char *id, GError **error);
/* Finishes a takeover that was interrupted after its resource was created.
 * @ret_id NULL: there was none. */
bool qm__takeover_finish(const qm_op_context *ctx, const char *vault,
                         char **ret_id, GError **error);

#endif
