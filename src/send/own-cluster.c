/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A VM that Pacemaker runs must not be sent: Pacemaker would miss it here, and
 * start it again, a second copy.  So a cluster that is there and does not
 * answer is another matter than none.
 */
#include "config.h"
#include "base/fail.h"
#include "ops/lookup/vm-report.h"
#include "ops/cluster/resource-wait.h"
#include "ops/resource/virtual-domain.h"
#include "pacemaker/cluster.h"
#include "send.h"

static bool
is_member(const qm_op_context *ctx)
{
    g_autoptr(qm_cluster) cluster = NULL;

    return qm__cluster_open(qm__op_deadline(ctx), &cluster, NULL);
}

bool
send_check_cluster(const qm_op_context *ctx, const char *name, GError **error)
{
    g_autoptr(qm_cib) cib = NULL;
    g_autoptr(qm_vd) other = NULL;
    g_autoptr(qm_vm_ref) own = NULL;
    g_autoptr(GError) why = NULL;

    if (!qm__cib_load(qm__op_deadline(ctx), &cib, &why))
        return !is_member(ctx) ||
               qm__refuse(error,
                          "this host belongs to a cluster, but cannot check "
                          "whether that runs %s: %s",
                          name, why->message);
    other = qm__vd_find(cib, name, qm__vd_name_of);
    if (other != NULL)
        return qm__refuse(error,
                          "Pacemaker runs %s here (resource %s), and would "
                          "start it again: delete that resource first",
                          name, other->id);
    if (qm__vm_ref_find(ctx, name, &own, &why))
        return qm__refuse(error,
                          "the cluster runs %s (resource %s), and would start "
                          "it again: quickmig unprotect it first",
                          name, own->resource);
    if (g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND))
        return true;
    return qm__propagate(error, &why);
}
