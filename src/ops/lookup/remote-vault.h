/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_REMOTE_VAULT_H
#define QM_OPS_REMOTE_VAULT_H

/*
 * Vaults on file systems that Pacemaker has not mounted here: another node has
 * it, or this one is in standby.  Pacemaker's status replaces them.
 */
#include "ops/op.h"
#include "pacemaker/carrier.h"
#include "pacemaker/model/status-model.h"

typedef struct {
    char *carrier; /* the resource that brings its file system */
    char *mount;   /* where that is mounted */
    char *node;    /* that has it now, if possible the VM's; NULL: none */
    char *runs_on; /* where Pacemaker has the VM; NULL: nowhere, or not known */
    bool cloned;   /* all active nodes mount it */
    bool known;    /* @runs_on is */
} qm_remote_vault;

/* @vault: a directory.  NULL: it is mounted here, is not such a vault, or there
 * is no cluster.  @resource: the VM's; may be NULL. */
qm_remote_vault *qm__remote_vault_find(const qm_op_context *ctx,
                                       const char *resource, const char *vault);
/* The pure part: @monitor as crm_mon prints it; NULL: it does not. */
qm_remote_vault *
qm__remote_vault_read(const qm_carrier *missing, const char *resource,
                      const qm_status *monitor);
void qm__remote_vault_free(qm_remote_vault *away);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_remote_vault, qm__remote_vault_free)

/* REFUSED, naming its node, if it is not mounted here: the directory below the
 * mount point is not the vault, and must not be written. */
bool qm__require_local_vault(const qm_op_context *ctx, const char *vault,
                             GError **error);

/* All storage that the cluster moves; NULL: it does not answer. */
GPtrArray *qm__storage_resources(const qm_op_context *ctx);
/* The storage that @resource moves with; GPtrArray of qm_carrier, empty: none.
 */
bool qm__storage_resources_of(const qm_op_context *ctx, const char *resource,
                              GPtrArray **ret, GError **error);

#endif
