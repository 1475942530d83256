/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The metrics that need the cluster's status.  A VM's own node exports where it
 * can fail over to, because a node in standby or offline updates nothing.
 */
#include "config.h"
#include "metrics.h"
#include "ops/diagnose/cluster-status.h"

#define CALL_S 10

static void
failover_nodes(GString *out, const GPtrArray *vms, const GPtrArray *statuses)
{
    metrics_family(out, "vm_failover_nodes", "gauge", NULL,
                   "Other nodes by whether the VM could fail over to them.");
    for (guint i = 0; i < vms->len; i++) {
        const qm_failover_status *f = statuses->pdata[i];

        for (int s = 0; f != NULL && s <= QM_FAILOVER_EXCLUDED; s++) {
            g_autofree char *more =
                g_strdup_printf(",state=\"%s\"",
                                qm__failover_state_name((qm_failover_state) s));
            unsigned count = !f->general
                                 ? qm__failover_count(f, (qm_failover_state) s)
                             : s == QM_FAILOVER_EXCLUDED ? f->nodes->len
                                                         : 0;

            metrics_number(out, "vm_failover_nodes",
                           ((const survey_vm *) vms->pdata[i])->resource, more,
                           count);
        }
    }
}

static void
cluster_metrics(GString *out, const GPtrArray *vms, const qm_snapshot *snapshot)
{
    g_autoptr(GPtrArray) statuses = g_ptr_array_new_with_free_func(
        (GDestroyNotify) qm__failover_status_free);

    metrics_family(out, "vm_waiting_for_storage", "gauge", NULL,
                   "1: the VM starts when its storage is reachable again.");
    QM_EACH_IN (const survey_vm, vm, vms) {
        metrics_number(out, "vm_waiting_for_storage", vm->resource, "",
                       qm__vm_awaits_storage(snapshot->health, vm->resource));
        g_ptr_array_add(
            statuses,
            vm->here ? qm__failover_status_new(snapshot, vm->resource) : NULL);
    }
    metrics_family(out, "node_online", "gauge", NULL,
                   "1: this node sees that one online.");
    QM_EACH (n, snapshot->monitor->hosts) {
        g_string_append(out, "quickmig_node_online{");
        metrics_label(out, "node", n->name);
        g_string_append_printf(out, "} %d\n", n->online);
    }
    failover_nodes(out, vms, statuses);
    metrics_family(out, "vm_rehearsal_timestamp_seconds", "gauge", "seconds",
                   "The oldest rehearsal on a ready node, since 1970.");
    for (guint i = 0; i < vms->len; i++) {
        const qm_failover_status *f = statuses->pdata[i];

        if (f != NULL && f->time > 0)
            metrics_number(out, "vm_rehearsal_timestamp_seconds",
                           ((const survey_vm *) vms->pdata[i])->resource, "",
                           (uint64_t) (f->time / QM_S));
    }
}

char *
metrics_collect(const GPtrArray *vms, const char *dir,
                const qm_node_facts *facts)
{
    const qm_op_context ctx = {.timeout = CALL_S};
    g_autofree char *local = survey_metrics(vms, dir, facts);
    GString *out = g_string_new(NULL);
    qm_snapshot snapshot;

    if (qm__snapshot_read(&ctx, &snapshot, NULL))
        qm__snapshot_add_reports(&ctx, &snapshot);
    if (snapshot.told != NULL)
        cluster_metrics(out, vms, &snapshot);
    qm__snapshot_clear(&snapshot);
    return g_string_free(g_string_append(out, local), FALSE);
}
