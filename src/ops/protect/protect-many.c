/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Each VM goes through the whole of protect.c, so an interrupted run leaves at
 * most one VM halfway.
 */
#include "config.h"
#include <string.h>
#include "ops/check/discover.h"
#include "engine/action/adopt.h"
#include "engine/local.h"
#include "pacemaker/cib.h"
#include "protect-many.h"

static void
free_item(gpointer data)
{
    qm_protect_item *item = data;

    g_free(item->vm);
    g_free(item->vault);
    g_free(item->node);
    g_free(item->reason);
    g_free(item);
}

static qm_protect_item *
add_item(GPtrArray *items, const char *vm, qm_protect_outcome outcome,
         const char *reason)
{
    qm_protect_item *item = g_new0(qm_protect_item, 1);

    item->vm = g_strdup(vm);
    item->outcome = outcome;
    item->reason = g_strdup(reason);
    g_ptr_array_add(items, item);
    return item;
}

static void
protect_one(const qm_op_context *ctx, const qm_protect_request *request,
            GPtrArray *items)
{
    g_auto(qm_protect_result) result = {0};
    g_autoptr(GError) why = NULL;
    qm_protect_item *item;

    if (!request->dry_run)
        qm__op_progress(ctx, "Protecting %s", request->vm);
    if (!qm__op_protect(ctx, request, &result, &why)) {
        bool unsuitable = !request->recover && !result.checked &&
                          g_error_matches(why, QM_ERROR, QM_ERROR_REFUSED);

        add_item(items, request->vm,
                 unsuitable ? QM_OUTCOME_SKIPPED : QM_OUTCOME_FAILED,
                 why->message);
        return;
    }
    item = add_item(items, request->vm, QM_OUTCOME_PROTECTED, NULL);
    item->vault = g_strdup(result.url->text);
    item->node = g_strdup(result.node);
    item->handover = result.handover;
}

static bool
is_listed(const GPtrArray *items, const char *vm)
{
    QM_EACH_IN (const qm_protect_item, item, items)
        if (strcmp(item->vm, vm) == 0)
            return true;
    return false;
}

/* The readable vaults without a resource.  They belong to @pools. */
static GPtrArray *
list_orphans(const GPtrArray *pools, const char *only)
{
    GPtrArray *orphans = g_ptr_array_new();

    QM_EACH_IN (const qm_pool_report, pool, pools)
        QM_EACH_IN (qm_vm_report, vault, pool->orphans)
            if (vault->error == NULL &&
                (only == NULL || strcmp(only, pool->name) == 0))
                g_ptr_array_add(orphans, vault);
    return orphans;
}

/* --- all VMs of this host ------------------------------------------------ */

/* libvirt may not have these any more. */
static void
resume_interrupted(const qm_op_context *ctx, const qm_protect_request *request,
                   const GPtrArray *pools, GPtrArray *items)
{
    g_autoptr(GPtrArray) orphans = list_orphans(pools, request->pool);

    QM_EACH_IN (const qm_vm_report, vault, orphans) {
        qm_protect_request one = *request;

        one.vm = vault->info.name;
        if (qm__adopt_image(vault->info.uuid) != 0 && !is_listed(items, one.vm))
            protect_one(ctx, &one, items);
    }
}

/* Also if its vault cannot be read now. */
static bool
is_managed(const qm_discovery *d, const qm_discovered_vm *vm)
{
    g_auto(qm_local) note = {0};

    if (qm__local_find_vm(vm->domain->uuid, &note))
        QM_EACH_IN (const qm_vm_report, report, d->reports)
            if (g_strcmp0(report->target->resource, note.resource) == 0)
                return true;
    return vm->report != NULL;
}

static void
protect_domains(const qm_op_context *ctx, const qm_protect_request *request,
                const qm_discovery *d, GPtrArray *items)
{
    const qm_hypervisor *host = d->hypervisors->pdata[0];

    QM_EACH_IN (const qm_inventory_domain, domain, host->inventory->domains) {
        qm_protect_request one = *request;
        qm_discovered_vm vm;

        qm__discovery_vm(d, host, domain, &vm);
        qm__hardware_free(vm.hardware);
        if (is_managed(d, &vm) || is_listed(items, domain->name))
            continue;
        one.vm = domain->name;
        one.stopped |= !domain->active;
        protect_one(ctx, &one, items);
    }
}

bool
qm__op_protect_all(const qm_op_context *ctx, const qm_protect_request *request,
                   GPtrArray **ret, GError **error)
{
    g_autoptr(GPtrArray) pools = NULL, reports = NULL;
    char *this_host[] = {NULL};
    const GError *why;
    qm_discovery d;

    if (!qm__pools_load(ctx, &pools, error) ||
        ((pools->len == 0 || request->pool != NULL) &&
         qm__pool_choose(pools, request->pool, NULL, error) == NULL) ||
        !qm__op_pool_list(ctx, &reports, error))
        return false;
    qm__op_discover(ctx, this_host, &d);
    why = d.cluster != NULL
              ? d.cluster
              : ((const qm_hypervisor *) d.hypervisors->pdata[0])->error;
    if (why != NULL) {
        g_propagate_error(error, g_error_copy(why));
    } else {
        *ret = g_ptr_array_new_with_free_func(free_item);
        resume_interrupted(ctx, request, reports, *ret);
        protect_domains(ctx, request, &d, *ret);
    }
    qm__discovery_clear(&d);
    return why == NULL;
}

/* --- vaults without a resource ------------------------------------------- */

static bool
is_same_vm(const qm_vm_report *a, const qm_vm_report *b)
{
    return b->error == NULL &&
           memcmp(a->info.uuid, b->info.uuid, QM_UUID_LEN) == 0;
}

/* NULL: it should get a resource. */
static const char *
why_not(const qm_vm_report *vault, const GPtrArray *orphans,
        const GPtrArray *vms)
{
    if (qm__is_unprotected(&vault->record))
        return "it was returned to libvirt";
    for (guint i = 0; i < vms->len; i++)
        if (is_same_vm(vault, vms->pdata[i]))
            return "it is protected, with another vault";
    QM_EACH_IN (const qm_vm_report, other, orphans)
        if (is_same_vm(vault, other) &&
            qm__record_is_later(&other->record, &vault->record))
            return "it has a newer vault";
    return NULL;
}

static void
recover_one(const qm_op_context *ctx, const qm_vm_report *vault, bool dry_run,
            GPtrArray *items)
{
    const qm_protect_request request = {.vm = vault->info.name,
                                        .vault = vault->target->vault,
                                        .stopped =
                                            vault->record.state == QM_STATE_OFF,
                                        .recover = true,
                                        .dry_run = dry_run};

    protect_one(ctx, &request, items);
}

static void
report_unreadable(const qm_pool_report *pool, GPtrArray *items)
{
    if (pool->error != NULL)
        add_item(items, pool->name, QM_OUTCOME_FAILED, pool->error->message);
    QM_EACH_IN (const qm_vm_report, vault, pool->orphans)
        if (vault->error != NULL)
            add_item(
                items, vault->target->vault,
                g_error_matches(vault->error, QM_ERROR, QM_ERROR_UNFORMATTED)
                    ? QM_OUTCOME_SKIPPED
                    : QM_OUTCOME_FAILED,
                vault->error->message);
}

bool
qm__op_pool_recover(const qm_op_context *ctx, const char *pool, bool dry_run,
                    GPtrArray **ret, GError **error)
{
    g_autoptr(GPtrArray) pools = NULL, reports = NULL, vms = NULL;
    g_autoptr(GPtrArray) all = NULL, chosen = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__cib_load(qm__op_deadline(ctx), &cib, error))
        return false;
    pools = qm__pools_of(cib);
    if (pools->len == 0)
        return qm__refuse(error, "the cluster has no vault pool: add it again "
                                 "first, with quickmig pool add NAME ADDRESS");
    if ((pool != NULL && qm__pool_require(pools, pool, error) == NULL) ||
        !qm__vm_reports_all(ctx, &vms, error))
        return false;
    qm__vm_reports_read(ctx, vms);
    reports = qm__pool_reports(ctx, cib, vms);
    all = list_orphans(reports, NULL);
    chosen = list_orphans(reports, pool);
    *ret = g_ptr_array_new_with_free_func(free_item);
    QM_EACH_IN (const qm_vm_report, vault, chosen) {
        const char *reason = why_not(vault, all, vms);

        if (reason != NULL)
            add_item(*ret, vault->info.name, QM_OUTCOME_SKIPPED, reason)
                ->vault = g_strdup(vault->target->vault);
        else
            recover_one(ctx, vault, dry_run, *ret);
    }
    QM_EACH_IN (const qm_pool_report, report, reports)
        if (pool == NULL || strcmp(pool, report->name) == 0)
            report_unreadable(report, *ret);
    return true;
}
