/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The wait for a failed node's NFS lease, and nodes that share a client name.
 */
#include "config.h"
#include <string.h>
#include "doctor.h"
#include "ops/check/nfs-failover.h"
#include "pacemaker/nfs-clients.h"

void
cli_patient_nfs(cli_patient *p)
{
    g_autoptr(GPtrArray) paths = g_ptr_array_new();

    QM_EACH_IN (qm_pool_report, pool, p->pools)
        g_ptr_array_add(paths, pool->address);
    QM_EACH_IN (const qm_vm_report, vm, p->looks) {
        g_ptr_array_add(paths, vm->target->vault);
        QM_EACH_STRING (file, vm->files)
            g_ptr_array_add(paths, file);
    }
    p->nfs = qm__nfs_forecasts(p->cib, paths, true);
}

static void
find_twins(cli_examination *x)
{
    g_autoptr(GPtrArray) clients = qm__nfs_clients(x->patient->cib);

    QM_EACH_IN (const qm_nfs_client, c, clients)
        if (c->twin != NULL && strcmp(c->node, c->twin) > 0)
            cli_find(x, CLI_ERROR, c->node,
                     g_strdup_printf("it has the same NFS client name as %s, "
                                     "so they revoke each other's locks",
                                     c->twin),
                     g_strdup("give each node its own host name, then drain "
                              "and reboot it"));
}

void
cli_check_nfs(cli_examination *x)
{
    find_twins(x);
    QM_EACH_IN (const qm_nfs_forecast, f, x->patient->nfs)
        cli_find(x, f->fix != NULL ? CLI_WARNING : CLI_INFO, f->mount,
                 qm__nfs_forecast_text(f), g_strdup(f->fix));
}
