/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Reads each VM's vault, and Pacemaker's status.  The owning node is not
 * contacted.
 */
#include "config.h"
#include "ops/diagnose/cluster-status.h"
#include "status.h"
#include "pacemaker/read-cache.h"

static bool
add_target(const qm_op_context *ctx, const char *what, GPtrArray *vms,
           GError **error)
{
    qm_vm_ref *target;

    if (!qm__vm_ref_find(ctx, what, &target, error))
        return false;
    g_ptr_array_add(vms, qm__vm_report_new(target));
    return true;
}

bool
qm__status_select(const qm_op_context *ctx, const char *vault, char **names,
                  GPtrArray *vms, GError **error)
{
    GPtrArray *all;

    if (vault != NULL && !qm__is_address(vault))
        return qm__fail_usage(
            error, "status: --vault takes an address, not \"%s\"", vault);
    if (vault != NULL && !add_target(ctx, vault, vms, error))
        return false;
    QM_EACH_STRING (arg, names)
        if (!add_target(ctx, arg, vms, error))
            return false;
    if (vault != NULL || names[0] != NULL)
        return true;
    if (!qm__vm_reports_all(ctx, &all, error))
        return false;
    g_ptr_array_extend_and_steal(vms, all);
    return true;
}

/* Of VMs that were named by their addresses, only the vaults count. */
static bool
concerns_cluster(const GPtrArray *vms)
{
    QM_EACH_IN (const qm_vm_report, vm, vms)
        if (vm->target->resource != NULL)
            return true;
    return vms->len == 0;
}

typedef struct {
    const qm_op_context *ctx;
    qm_status_result *result;
} reader;

static gpointer
read_cluster(gpointer data)
{
    const reader *r = data;

    if (concerns_cluster(r->result->vms) &&
        qm__snapshot_read(r->ctx, &r->result->cluster, NULL)) {
        qm__snapshot_add_reports(r->ctx, &r->result->cluster);
        (void) qm__snapshot_simulate(r->ctx, &r->result->cluster, false,
                                     NULL); /* doctor reports that */
    }
    return NULL;
}

bool
qm__op_status(const qm_op_context *ctx, const char *vault, char **names,
              qm_status_result *ret, GError **error)
{
    g_autoptr(qm_read_cache) cache = qm__read_cache_begin();
    reader cluster = {ctx, ret};
    GThread *thread;

    ret->vms =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__vm_report_free);
    if (!qm__status_select(ctx, vault, names, ret->vms, error))
        return false;
    thread = g_thread_new("status", read_cluster, &cluster);
    qm__vm_reports_read(ctx, ret->vms);
    (void) g_thread_join(thread);
    ret->statuses = qm__vm_statuses_read(ctx, &ret->cluster, ret->vms);
    return true;
}

void
qm__status_result_clear(qm_status_result *result)
{
    g_clear_pointer(&result->statuses, g_array_unref);
    g_clear_pointer(&result->vms, g_ptr_array_unref);
    qm__snapshot_clear(&result->cluster);
}
