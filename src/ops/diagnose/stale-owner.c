/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Requires the same proof as a start that takes the VM over.
 */
#include "config.h"
#include "pacemaker/cluster.h"
#include "stale-owner.h"

bool
qm__warn_if_owner_gone(const qm_op_context *ctx, const qm_vm_ref *ref,
                       const qm_record *record)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(qm_cluster) cluster = NULL;
    g_autofree char *why = NULL;
    bool gone = false;

    if (record->state != QM_STATE_RUNNING ||
        !qm__vm_ref_open(ctx, ref, 0, &vault, NULL) ||
        !qm__cluster_open(qm__op_deadline(ctx), &cluster, NULL) ||
        !qm__cluster_owner_gone(cluster, qm_vault_get_info(vault)->uuid, record,
                                qm__op_deadline(ctx), &gone, &why, NULL) ||
        !gone)
        return false;
    qm__op_warn(ctx, "%s: %s; its vault says RUNNING until the next start",
                qm_vault_get_info(vault)->name, why);
    return true;
}
