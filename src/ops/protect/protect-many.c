/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The VMs are prepared one by one, and get their resources in waves.  A wave is
 * short, because its VMs are halfway until it ends.
 */
#include "config.h"
#include <string.h>
#include "ops/plan/discover.h"
#include "engine/action/adopt.h"
#include "engine/local.h"
#include "pacemaker/cib.h"
#include "protect-anywhere.h"
#include "protect-many.h"
#include "ops/batch.h"
#include "virt/vm-define.h"

#define WAVE_VMS  32
#define WAVE_TIME (30 * QM_S)

/* A VM of the current wave. */
typedef struct {
    qm_protect_result state; /* must be first */
    qm_protect_request request;
    qm_protect_item *item;
    qm_resource resource;
} member;

typedef struct {
    const qm_op_context *ctx;
    const GArray *requests; /* qm_protect_request */
    unsigned next;          /* the first one that is queued */
    bool deferred;          /* it does not fit into this wave */
    GPtrArray *items;
    GPtrArray *wave; /* member */
    bool committed;
    qm_newcomers newcomers;
    qm_read_cache *cache; /* NULL: the wave has not begun */
    int64_t until;
} batch;

static void
free_item(gpointer data)
{
    qm_protect_item *item = data;

    g_free(item->vm);
    g_free(item->vault);
    g_free(item->node);
    g_free(item->reason);
    g_strfreev(item->steps);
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
fail_item(qm_protect_item *item, const GError *why, bool checked)
{
    item->outcome = !checked && g_error_matches(why, QM_ERROR, QM_ERROR_REFUSED)
                        ? QM_OUTCOME_SKIPPED
                        : QM_OUTCOME_FAILED;
    item->reason = g_strdup(why->message);
}

static void
end_member(gpointer data)
{
    g_autofree member *m = data;
    const qm_protect_result *p = &m->state;

    if (p->error != NULL) {
        fail_item(m->item, p->error, m->request.recover || p->checked);
    } else {
        m->item->vault = g_strdup(p->url->text);
        m->item->node = g_strdup(p->node);
        m->item->handover = p->handover;
    }
    qm__protect_result_clear(&m->state);
}

static void
plan(batch *b, member *m)
{
    if (b->cache == NULL) {
        b->cache = qm__read_cache_begin();
        b->until = qm__deadline_in(WAVE_TIME);
        b->newcomers.since_us = g_get_real_time();
    }
    m->state = (qm_protect_result){.others = &b->newcomers};
    qm__protect_plan(b->ctx, &m->request, &m->state);
}

/* Different names may give the same ID, and a save or shutdown takes long. */
static bool
needs_new_wave(const batch *b, const qm_protect_result *p)
{
    if (!p->checked)
        return false;
    QM_EACH_IN (const qm_resource, r, b->newcomers.resources)
        if (qm__same(r->id, p->plan->id) ||
            ((p->defined & QM_DEFINED_ACTIVE) && !p->handover.in_place))
            return true;
    return false;
}

static void
prepare(void *state)
{
    member *m = g_new0(member, 1);
    qm_protect_result *p = &m->state;
    batch *b = state;

    m->request = g_array_index(b->requests, qm_protect_request, b->next);
    if (!m->request.dry_run && !b->deferred) {
        qm__op_begin_changes(b->ctx);
        qm__op_progress(b->ctx, "Protecting %s", m->request.vm);
    }
    plan(b, m);
    b->deferred = needs_new_wave(b, p);
    if (b->deferred) {
        qm__protect_result_clear(p);
        g_free(m);
        return;
    }
    b->next++;
    m->item = add_item(b->items, m->request.vm, QM_OUTCOME_PROTECTED, NULL);
    qm__protect_prepare(p);
    g_ptr_array_add(b->wave, m);
    if (p->staged && p->error == NULL) {
        m->resource = (qm_resource){.id = p->plan->id,
                                    .vault = p->plan->vault,
                                    .params = qm__config_params(NULL)};
        g_ptr_array_add(b->newcomers.resources, &m->resource);
    }
}

static bool
is_due(const void *state)
{
    const batch *b = state;

    return b->deferred || b->wave->len == WAVE_VMS || qm__passed(b->until);
}

static void
commit(void *state)
{
    batch *b = state;

    g_clear_pointer(&b->cache, qm__read_cache_end);
    qm__protect_commit(b->wave);
    b->committed = true;
}

static void
watch(void *state)
{
    batch *b = state;

    qm__protect_watch(b->wave);
    g_ptr_array_set_size(b->newcomers.resources, 0);
    g_ptr_array_set_size(b->wave, 0);
    b->committed = false;
}

static qm_batch_counts
count(const void *state)
{
    const batch *b = state;

    return (qm_batch_counts){.queued = b->requests->len - b->next,
                             .ready = b->committed ? 0 : b->wave->len,
                             .committed = b->committed ? b->wave->len : 0,
                             .ended = b->next - b->wave->len};
}

/* @requests: qm_protect_request.  An interrupt still completes the wave. */
static void
protect_each(const qm_op_context *ctx, const GArray *requests, GPtrArray *items)
{
    static const qm_batch_ops steps = {.count = count,
                                       .prepare = prepare,
                                       .is_due = is_due,
                                       .commit = commit,
                                       .watch = watch};
    g_autoptr(GPtrArray) wave = g_ptr_array_new_with_free_func(end_member);
    g_autoptr(GPtrArray) resources = g_ptr_array_new();
    batch b = {.ctx = ctx,
               .requests = requests,
               .items = items,
               .wave = wave,
               .newcomers.resources = resources};

    qm__batch_run(ctx, &steps, &b);
    for (guint i = b.next; i < requests->len; i++)
        add_item(items, g_array_index(requests, qm_protect_request, i).vm,
                 QM_OUTCOME_FAILED, "interrupted");
}

static bool
is_listed(const GArray *requests, const char *vm)
{
    QM_EACH_ITEM (const qm_protect_request, request, requests)
        if (strcmp(request->vm, vm) == 0)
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

/* --- the cluster's VirtualDomain resources ------------------------------- */

static void
convert(const qm_op_context *ctx, const qm_protect_request *request,
        qm_protect_item *item)
{
    g_auto(qm_protected) done = {0};
    g_autoptr(GError) why = NULL;

    if (!request->dry_run) {
        qm__op_begin_changes(ctx);
        qm__op_progress(ctx, "Protecting %s", item->vm);
    }
    if (!qm__op_protect_anywhere(ctx, request, &done, &why)) {
        fail_item(item, why, done.checked);
        return;
    }
    if (done.vm != NULL) { /* this node may lack its file */
        g_free(item->vm);
        item->vm = g_steal_pointer(&done.vm);
    }
    item->vault = g_steal_pointer(&done.vault);
    item->node = g_steal_pointer(&done.node);
    item->steps = g_steal_pointer(&done.steps);
    item->handover = done.handover;
}

/* One by one, each on its own node. */
static void
convert_each(const qm_op_context *ctx, const qm_protect_request *request,
             const GPtrArray *resources, GPtrArray *items)
{
    QM_EACH_IN (const qm_vd, vd, resources) {
        const char *vm = vd->vm != NULL ? vd->vm : vd->id;
        qm_protect_request one = *request;

        one.vm = vd->id;
        if (qm__op_cancelled(ctx))
            add_item(items, vm, QM_OUTCOME_FAILED, "interrupted");
        else
            convert(ctx, &one, add_item(items, vm, QM_OUTCOME_PROTECTED, NULL));
    }
}

static bool
has_item(const GPtrArray *items, const char *vm)
{
    QM_EACH_IN (const qm_protect_item, item, items)
        if (strcmp(item->vm, vm) == 0)
            return true;
    return false;
}

/* --- all VMs of this host ------------------------------------------------ */

/* libvirt may not have these any more. */
static void
add_interrupted(const qm_protect_request *request, const GPtrArray *pools,
                const GPtrArray *done, GArray *requests)
{
    g_autoptr(GPtrArray) orphans = list_orphans(pools, request->pool);

    QM_EACH_IN (const qm_vm_report, vault, orphans) {
        qm_protect_request one = *request;

        one.vm = vault->info.name;
        if (qm__adopt_image(vault->info.uuid) != 0 && !has_item(done, one.vm) &&
            !is_listed(requests, one.vm))
            g_array_append_val(requests, one);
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
add_domains(const qm_protect_request *request, const qm_discovery *d,
            const GPtrArray *done, GArray *requests)
{
    const qm_hypervisor *host = d->hypervisors->pdata[0];

    QM_EACH_IN (const qm_inventory_domain, domain, host->inventory->domains) {
        qm_protect_request one = *request;
        qm_discovered_vm vm;

        qm__discovery_vm(d, host, domain, &vm);
        qm__hardware_free(vm.hardware);
        if (is_managed(d, &vm) || has_item(done, domain->name) ||
            is_listed(requests, domain->name))
            continue;
        one.vm = domain->name;
        one.as_listed = !request->stopped;
        one.stopped |= !domain->active;
        g_array_append_val(requests, one);
    }
}

bool
qm__op_protect_all(const qm_op_context *ctx, const qm_protect_request *request,
                   GPtrArray **ret, GError **error)
{
    g_autoptr(GPtrArray) pools = NULL, reports = NULL;
    g_autoptr(GArray) requests =
        g_array_new(FALSE, FALSE, sizeof(qm_protect_request));
    g_autoptr(qm_read_cache) cache = qm__read_cache_begin();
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
        if (d.virtual_domains->len > 0) /* other nodes change the CIB */
            g_clear_pointer(&cache, qm__read_cache_end);
        convert_each(ctx, request, d.virtual_domains, *ret);
        add_interrupted(request, reports, *ret, requests);
        add_domains(request, &d, *ret, requests);
        protect_each(ctx, requests, *ret);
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
why_not(const qm_cib *cib, const qm_vm_report *vault, const GPtrArray *orphans,
        const GPtrArray *vms)
{
    g_autoptr(qm_vd) vd = qm__vd_find(cib, vault->info.name, qm__vd_name_of);

    if (qm__is_unprotected(&vault->record))
        return "it was returned to libvirt";
    if (vd != NULL)
        return "it has a VirtualDomain resource, which quickmig protect "
               "converts";
    QM_EACH_IN (const qm_vm_report, vm, vms)
        if (is_same_vm(vault, vm))
            return "it is protected, with another vault";
    QM_EACH_IN (const qm_vm_report, other, orphans)
        if (is_same_vm(vault, other) &&
            qm__record_is_later(&other->record, &vault->record))
            return "it has a newer vault";
    return NULL;
}

static void
add_recovery(const qm_vm_report *vault, bool dry_run, GArray *requests)
{
    const qm_protect_request request = {.vm = vault->info.name,
                                        .vault = vault->target->vault,
                                        .stopped =
                                            vault->record.state == QM_STATE_OFF,
                                        .recover = true,
                                        .dry_run = dry_run};

    g_array_append_val(requests, request);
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
    g_autoptr(GArray) requests =
        g_array_new(FALSE, FALSE, sizeof(qm_protect_request));

    if (!qm__op_cib(ctx, &cib, error))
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
        const char *reason = why_not(cib, vault, all, vms);

        if (reason != NULL)
            add_item(*ret, vault->info.name, QM_OUTCOME_SKIPPED, reason)
                ->vault = g_strdup(vault->target->vault);
        else
            add_recovery(vault, dry_run, requests);
    }
    protect_each(ctx, requests, *ret);
    QM_EACH_IN (const qm_pool_report, report, reports)
        if (pool == NULL || strcmp(pool, report->name) == 0)
            report_unreadable(report, *ret);
    return true;
}
