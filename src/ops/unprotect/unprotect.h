/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_UNPROTECT_H
#define QM_OPS_UNPROTECT_H

/*
 * Turns a cluster resource back into a libvirt VM on this host.
 */
#include "domain/domxml.h"
#include "ops/handover/handover-plan.h"
#include "ops/resource/virtual-domain.h"
#include "ops/lookup/vault-access.h"
#include "image/image-crypt.h"

typedef struct {
    const char *vm; /* resource id or VM name */
    bool restart;   /* shut a running guest down instead of saving it */
    bool stopped;   /* do not start it */
    bool dry_run;
} qm_unprotect_request;

/* What the operation found and did; also its working state. */
typedef struct {
    const qm_op_context *ctx; /* NULL afterwards */
    const qm_unprotect_request *request;
    qm_vm_ref *target;
    qm_vault_info info;
    qm_record record;
    char *xml; /* with secrets */
    qm_domxml *dom;
    qm_node self;
    GStrv own;         /* constraints that are removed with it */
    GPtrArray *ties;   /* qm_storage_dep of its disks; or NULL */
    qm_vd *before;     /* its former VirtualDomain resource; or NULL */
    qm_image_key *key; /* of its vault's encrypted data; or NULL */
    bool held;         /* an earlier run was interrupted */
    bool disabled;     /* by a target-role, which may be its group's */
    bool running, started;
    qm_handover_plan handover;
    uint64_t rate; /* of its last save, bytes/s; 0: unknown */
    int time;      /* the time limit, seconds */
} qm_unprotect_result;

/* Zero @ret before the call, and clear it even on failure. */
bool
qm__op_unprotect(const qm_op_context *ctx, const qm_unprotect_request *request,
                 qm_unprotect_result *ret, GError **error);
void qm__unprotect_result_clear(qm_unprotect_result *result);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_unprotect_result,
                                 qm__unprotect_result_clear)

#endif
