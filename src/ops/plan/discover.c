/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Lists hypervisors and their VMs.  An unreachable hypervisor is a result, not
 * an error.
 */
#include "config.h"
#include <string.h>
#include "discover.h"
#include "base/each.h"
#include "ops/lookup/pool.h"
#include "ops/remote/remote.h"
#include "ops/resource/storage-deps.h"
#include "pacemaker/cib.h"
#include "pacemaker/read-cache.h"

#define LOCAL_URI "qemu:///system"

static void
free_hypervisor(gpointer p)
{
    qm_hypervisor *h = p;

    g_free(h->uri);
    qm__inventory_free(h->inventory);
    g_clear_error(&h->error);
    g_free(h);
}

void
qm__discovery_clear(qm_discovery *d)
{
    g_ptr_array_unref(d->hypervisors);
    if (d->reports != NULL)
        g_ptr_array_unref(d->reports);
    g_clear_pointer(&d->carriers, g_ptr_array_unref);
    g_clear_pointer(&d->pools, g_ptr_array_unref);
    g_clear_pointer(&d->virtual_domains, g_ptr_array_unref);
    g_clear_error(&d->cluster);
}

static void
read_hypervisor(const qm_op_context *ctx, const char *uri, qm_discovery *d)
{
    qm_hypervisor *h = g_new0(qm_hypervisor, 1);

    h->uri = g_strdup(uri);
    (void) qm__inventory_read(uri, true, qm__op_deadline(ctx), &h->inventory,
                              &h->error);
    g_ptr_array_add(d->hypervisors, h);
}

/* The vaults show which VMs the cluster protects. */
static void
read_cluster(const qm_op_context *ctx, qm_discovery *d)
{
    g_autoptr(qm_read_cache) cache = qm__read_cache_begin();
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__vm_reports_all(ctx, &d->reports, &d->cluster))
        return;
    if (!qm__op_cib(ctx, &cib, &d->cluster)) {
        g_clear_pointer(&d->reports, g_ptr_array_unref);
        return;
    }
    d->carriers = qm__carriers(cib);
    d->pools = qm__pools_of(cib);
    d->virtual_domains = qm__vd_list(cib, qm__vd_name_of);
    QM_EACH_IN (qm_vd, vd, d->virtual_domains)
        vd->node = qm__active_node(ctx, vd->id);
    qm__vm_reports_read(ctx, d->reports);
}

/* Another host's files cannot be checked. */
static qm_file_place_fn
place_for(const char *uri)
{
    return qm__uri_is_local(uri) ? qm__file_place_here : NULL;
}

void
qm__discovery_vm(const qm_discovery *d, const qm_hypervisor *h,
                 const qm_inventory_domain *domain, qm_discovered_vm *ret)
{
    *ret = (qm_discovered_vm){.domain = domain};
    if (qm__hardware_read(domain->xml, place_for(h->uri), &ret->hardware, NULL))
        qm__storage_deps_accept(ret->hardware, d->carriers);
    if (ret->hardware != NULL && place_for(h->uri) != NULL)
        qm__pools_accept(ret->hardware, d->pools);
    QM_EACH_IN (const qm_vm_report, report, d->reports)
        if (report->error == NULL &&
            memcmp(report->info.uuid, domain->uuid, QM_UUID_LEN) == 0)
            ret->report = report;
}

void
qm__op_discover(const qm_op_context *ctx, char **uris, qm_discovery *ret)
{
    *ret = (qm_discovery){.hypervisors =
                              g_ptr_array_new_with_free_func(free_hypervisor)};
    if (uris[0] == NULL)
        read_hypervisor(ctx, ctx->connect != NULL ? ctx->connect : LOCAL_URI,
                        ret);
    QM_EACH_STRING (uri, uris)
        read_hypervisor(ctx, uri, ret);
    read_cluster(ctx, ret);
}
