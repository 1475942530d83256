/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Between two actions Pacemaker appears idle and shows a VM where it was or
 * will be.  The vault has its real location.
 */
#include "config.h"
#include <string.h>
#include "arrival.h"
#include "ops/cluster/postponed-stop.h"
#include "base/timeouts.h"
#include "ops/cluster/cluster-retry.h"
#include "pacemaker/placement.h"
#include "vault/long-cause.h"

bool
qm__arrival_confirm(const qm_op_context *ctx, const qm_vm_ref *target,
                    const char *node, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autofree char *cause = NULL;
    qm_record r;

    if (!qm__vm_ref_open(ctx, target, 0, &vault, error) ||
        !qm_vault_read_record(vault, &r, error))
        return false;
    if (r.state == QM_STATE_RUNNING && strcmp(r.owner.name, node) == 0)
        return true;
    if (error == NULL)
        return false;
    cause = qm__vault_whole_cause(vault, r.sequence, r.cause);
    return qm__fail(error, QM_ERROR_REFUSED,
                    "%s does not run on %s: its vault says %s%s%s: %s",
                    qm_vault_get_info(vault)->name, node,
                    qm_state_name(r.state), qm__has_owner(&r) ? " on " : "",
                    qm__has_owner(&r) ? r.owner.name : "", cause);
}

bool
qm__arrival_poll(const qm_op_context *ctx, const qm_vm_ref *target,
                 qm_arrival *ret, GError **error)
{
    g_auto(qm_placement) at = {0};
    guint n;

    memset(ret, 0, sizeof *ret);
    if (!qm__placement_poll(target->resource, "", &at, NULL, error))
        return false;
    n = at.nodes != NULL ? g_strv_length(at.nodes) : 0;
    if (at.blocked)
        return qm__refuse_blocked(ctx, target->resource, error);
    if (at.pending != NULL || at.failed)
        return true;
    ret->nowhere = n == 0;
    if (n == 1 && qm__arrival_confirm(ctx, target, at.nodes[0], NULL))
        ret->node = g_strdup(at.nodes[0]);
    return true;
}
