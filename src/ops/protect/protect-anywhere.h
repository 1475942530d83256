/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_PROTECT_ANYWHERE_H
#define QM_OPS_PROTECT_ANYWHERE_H

/*
 * Protects a VM on the node that runs its VirtualDomain resource, or that has
 * the file system of its vault; else on this one.
 */
#include "protect.h"
#include "ops/remote/remote.h"

typedef struct {
    char *vm; /* NULL: not known, and neither is @uuid */
    uint8_t uuid[QM_UUID_LEN];
    char *resource, *vault;
    char *node;     /* where it runs; NULL: nowhere */
    bool completed; /* an interrupted run was finished; the rest is not set */
    bool checked;   /* also on failure: all checks had passed */
    bool started, stopped; /* the command changes whether it runs */
    bool off, vault_existed, daemon_added;
    uint64_t memory, rate;
    unsigned vcpus, start_timeout, stop_timeout;
    char *replaced_config;   /* of its VirtualDomain resource; NULL: none */
    char *replaced_provider; /* likewise; NULL: heartbeat */
    GStrv steps;             /* of a dry run */
    char *xml, *crm, *pcs;   /* its configuration */
    qm_handover_plan handover;
} qm_protected;

bool qm__op_protect_anywhere(const qm_op_context *ctx,
                             const qm_protect_request *request,
                             qm_protected *ret, GError **error);

extern const qm_remote_op qm__remote_protect;
QM_DEFINE_RESULT_CLEANUP(qm_protected, qm__remote_protect)

#endif
