/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * All VMs are planned before the first is written.  Each one is complete, with
 * its parameters, before the next begins.  A constraint comes with the last of
 * its VMs.
 */
#include "config.h"
#include "restore-all.h"
#include <net/if.h>
#include <string.h>
#include "base/xml-query.h"
#include "domain/edit/disk-edit.h"
#include "domain/edit/rename.h"
#include "ops/cluster/resource-wait.h"
#include "ops/protect/interrupted.h"
#include "ops/batch.h"
#include "pacemaker/backup-schedule.h"
#include "pacemaker/cib.h"
#include "restore.h"
#include "virt/catalog.h"

#define START_S 600

typedef struct {
    qm_session session;
    const qm_restore_all_request *request;
    qm_restore_all_result *result;
    GStrv others; /* what is missing besides secrets */
    GQueue queue; /* qm_lost_vm */
    unsigned ended;
} job;

/* --- the plan ------------------------------------------------------------ */

/* Even a file's old directory counts as chosen, so that it must be shared. */
static char *
place_of(const qm_restore_all_request *request, const qm_disk *disk)
{
    const char *rest,
        *place = qm__storage_renamed(request->storage, disk->location, &rest);

    if (place == NULL)
        place = request->to;
    return place == NULL && disk->file && disk->path != NULL
               ? g_path_get_dirname(disk->path)
               : g_strdup(place);
}

static bool
plan_vm(job *j, qm_lost_vm *vm, qm_new_vm *plan, GError **error)
{
    const qm_restore_all_request *request = j->request;
    g_autoptr(qm_secret_text) xml = qm__domain_rename(
        vm->backup.definition, request->networks, request->storage);

    QM_EACH_IN (const qm_disk, disk, vm->backup.disks) {
        g_autofree char *place = place_of(request, disk);

        if (place != NULL)
            vm->places =
                g_environ_setenv(vm->places, disk->target, place, TRUE);
    }
    plan->request = &vm->as;
    plan->places = vm->places;
    plan->keep_identity = true;
    if (!qm__new_vm_plan(&j->session, plan, xml, vm->backup.disks,
                         qm__backup_bytes(&vm->backup), error))
        return false;
    g_strfreev(vm->disks);
    vm->disks = g_strdupv(plan->paths);
    return true;
}

static bool
assign_disk(const job *j, const char *option, GError **error)
{
    QM_EACH_IN (qm_lost_vm, vm, j->result->vms)
        if (g_str_has_prefix(option, vm->name) &&
            option[strlen(vm->name)] == ':') {
            qm__strv_append(&vm->as.disks, option + strlen(vm->name) + 1);
            return true;
        }
    return qm__fail_usage(
        error, "--disk %s: expected one of the VMs, as in web:vda=ADDRESS",
        option);
}

static void
add_missing(GStrv *list, const qm_lost_vm *vm, const char *what,
            const char *more)
{
    g_autofree char *text = g_strconcat(vm->name, ": ", what, more, NULL);

    if (*list == NULL || !qm__strv_has(*list, text))
        qm__strv_append(list, text);
}

/* A disk that got no place still names its old storage. */
static GPtrArray *
list_references(const qm_lost_vm *vm, const qm_new_vm *plan)
{
    g_autofree char *key =
        qm__xml_query(vm->settings, QM_SETTINGS_VALUE("image_secret"));
    GPtrArray *references = qm__references_new();
    g_autofree char *xml = g_strdup(plan->xml);
    char *less;

    for (guint i = plan->paths != NULL ? g_strv_length(plan->paths) : 0;
         i < vm->backup.disks->len; i++)
        if (qm__disk_remove(xml,
                            ((qm_disk *) vm->backup.disks->pdata[i])->target,
                            &less, NULL)) {
            g_free(xml);
            xml = less;
        }
    (void) qm__references_of_domain(xml, references, NULL); /* it parses */
    if (key != NULL && *key != '\0')
        qm__references_add(references, QM_REF_SECRET, QM_REF_READABLE, key,
                           NULL, "image_secret");
    return references;
}

static bool
check_references(job *j, const qm_lost_vm *vm, const qm_new_vm *plan,
                 GError **error)
{
    g_autofree char *map =
        qm__xml_query(vm->settings, QM_SETTINGS_VALUE("network_map"));
    g_autoptr(GPtrArray) references = list_references(vm, plan);
    const qm_op_context *ctx = j->session.ctx;
    g_autoptr(GHashTable) catalog = NULL;

    if (!qm__catalog_read(ctx->connect, references, qm__op_deadline(ctx),
                          &catalog, error))
        return false;
    QM_EACH_IN (const qm_reference, r, references) {
        const qm_catalog_entry *entry = qm__catalog_get(catalog, r);

        if (map != NULL && (r->flags & QM_REF_INTERFACE))
            continue; /* this node may have another name for it */
        if (entry != NULL && entry->problem != NULL)
            add_missing(r->kind == QM_REF_SECRET ? &j->result->missing
                                                 : &j->others,
                        vm, entry->problem,
                        r->kind == QM_REF_NETWORK ? "; see --map-network" : "");
        else if ((r->kind == QM_REF_BRIDGE || r->kind == QM_REF_LINK) &&
                 if_nametoindex(r->name) == 0)
            add_missing(&j->others, vm, r->name,
                        " is not an interface here; see --map-network");
    }
    return true;
}

static bool
check_vm(job *j, const qm_cib *cib, qm_lost_vm *vm, GError **error)
{
    g_auto(GStrv) nodes = qm__xml_query_all(vm->settings, QM_SETTINGS_NODES);
    g_auto(qm_new_vm) plan = {.dry_run = true};

    vm->as.name = vm->name;
    vm->as.pool = j->request->pool;
    vm->as.force = j->request->force;
    QM_EACH_STRING (node, nodes)
        if (qm__cib_node(cib, node) == NULL)
            add_missing(&j->others, vm, node,
                        " is not a node of this cluster; see --map-node");
    if (vm->state == QM_LOST_MISSING)
        (void) plan_vm(j, vm, &plan, &vm->error);
    return plan.xml == NULL || check_references(j, vm, &plan, error);
}

static bool
is_pending(const qm_lost_vm *vm)
{
    return vm->error == NULL && vm->state < QM_LOST_RESTORED;
}

static bool
plan_all(job *j, GError **error)
{
    g_autoptr(qm_read_cache) cache = qm__read_cache_begin();
    qm_session *s = &j->session;
    g_auto(qm_backup_schedule) schedule = {0};
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__op_cib(s->ctx, &cib, error) ||
        !qm__lost_vms_find(s, j->request, cib, &j->result->vms, error))
        return false;
    j->result->scheduled = qm__backup_schedule_read(cib, &schedule);
    QM_EACH_STRING (disk, j->request->disks)
        if (!assign_disk(j, disk, error))
            return false;
    QM_EACH_IN (qm_lost_vm, vm, j->result->vms)
        if (!qm__session_poll(s, error) ||
            (is_pending(vm) && !check_vm(j, cib, vm, error)))
            return false;
    qm__strv_extend(&j->result->missing, (const char *const *) j->others);
    return j->result->missing == NULL || j->request->force ||
           qm__refuse(error, "nothing was restored: provide what is missing on "
                             "every node, or use --force");
}

/* --- the restore --------------------------------------------------------- */

static bool
create_vm(job *j, qm_lost_vm *vm, GError **error)
{
    g_auto(qm_new_vm) plan = {.request = &vm->as};
    qm_session *s = &j->session;
    g_autofree char *secret =
        qm__xml_query(vm->settings, QM_SETTINGS_VALUE("image_secret"));
    qm_vault_info info;

    /* With --force it may be missing, and comes with the other settings. */
    plan.image_secret = j->request->force ? NULL : secret;
    g_clear_pointer(&s->filling, g_free);
    if (vm->state == QM_LOST_UNCONFIGURED)
        return qm__protect_recover(s->ctx, vm->resource, error);
    if (!qm__lost_vm_open(s, vm, true, error))
        return false;
    if (vm->state == QM_LOST_DEFINED)
        return qm__new_vm_protect(s->ctx, &plan, &vm->backup.firmware, error);
    return plan_vm(j, vm, &plan, error) &&
           qm__backup_write(s, vm->backup.point, &plan, j->request->scratch,
                            error) &&
           qm__settings_expect(s->ctx, vm->uuid, error) &&
           qm__new_vm_create(s, &plan, &vm->backup.firmware, &info, error);
}

static void
restore_next(void *state)
{
    job *j = state;
    const qm_op_context *ctx = j->session.ctx;
    qm_lost_vm *vm = g_queue_pop_head(&j->queue);
    bool created;

    qm__op_progress(ctx, "%s: restoring", vm->name);
    created = create_vm(j, vm, &vm->error);
    if (created)
        qm__record_recovery(ctx, vm->resource, j->request->dir,
                            vm->backup.point);
    if (created && qm__settings_restore(ctx, vm->uuid, vm->resource,
                                        vm->settings, &vm->error))
        vm->state = QM_LOST_RESTORED;
    else
        qm__op_warn(ctx, "%s: %s", vm->name, vm->error->message);
    j->ended++;
}

static qm_batch_counts
count(const void *state)
{
    const job *j = state;

    return (qm_batch_counts){.queued = j->queue.length, .ended = j->ended};
}

static bool
restore_each(job *j, GError **error)
{
    static const qm_batch_ops steps = {.count = count, .prepare = restore_next};
    const qm_op_context *ctx = j->session.ctx;

    QM_EACH_IN (qm_lost_vm, vm, j->result->vms)
        if (is_pending(vm))
            g_queue_push_tail(&j->queue, vm);
    qm__op_begin_changes(ctx);
    qm__batch_run(ctx, &steps, j);
    g_queue_clear(&j->queue);
    return !qm__op_cancelled(ctx) ||
           qm__fail(error, QM_ERROR_CANCELLED,
                    "cancelled; repeat the command to continue");
}

static void
warn_of_omissions(const job *j, const qm_cib *cib, const qm_lost_vm *vm)
{
    g_auto(GStrv) ids =
        qm__xml_query_all(vm->settings, "/*/@group | /*/constraints/*/@id");

    QM_EACH_STRING (id, ids)
        if (!g_hash_table_contains(cib->ids, id))
            qm__op_warn(j->session.ctx,
                        "%s: its constraint or group %s was not restored; see "
                        "%s/%s/" QM_SETTINGS_FILE,
                        vm->name, id, j->request->dir, vm->name);
}

/* In one update, so that Pacemaker keeps their order. */
static bool
start_all(job *j, const qm_cib *cib, GError **error)
{
    g_autoptr(qm_draft) draft = qm__draft_new(cib);
    const qm_op_context *ctx = j->session.ctx;
    int limit = ctx->move_timeout > 0 ? ctx->move_timeout : START_S;

    QM_EACH_IN (const qm_lost_vm, vm, j->result->vms)
        if (vm->error == NULL && vm->ran)
            qm__draft_set_meta(draft, vm->resource, "target-role", "Started");
    if (qm__draft_changed(draft) && !qm__draft_commit(draft, error))
        return false;
    QM_EACH_IN (qm_lost_vm, vm, j->result->vms)
        if (vm->error == NULL && vm->ran)
            (void) qm__await_resource(ctx, vm->resource, QM_AWAIT_STARTED,
                                      qm__deadline_in(limit * QM_S), &vm->node,
                                      &vm->error);
    return true;
}

static bool
run(job *j, GError **error)
{
    const qm_op_context *ctx = j->session.ctx;
    g_auto(GStrv) interrupted = qm__protects_interrupted();
    g_autoptr(qm_cib) cib = NULL;

    j->session.entry = qm__op_register("restore", j->request->dir);
    QM_EACH_STRING (id, interrupted)
        (void) qm__protect_recover(ctx, id, NULL); /* else its plan fails */
    if (!plan_all(j, error) || !restore_each(j, error) ||
        !qm__op_cib(ctx, &cib, error))
        return false;
    QM_EACH_IN (const qm_lost_vm, vm, j->result->vms)
        if (vm->error == NULL)
            warn_of_omissions(j, cib, vm);
    return !j->request->start || start_all(j, cib, error);
}

bool
qm__op_restore_all(const qm_op_context *ctx,
                   const qm_restore_all_request *request,
                   qm_restore_all_result *ret, GError **error)
{
    job j = {.session.ctx = ctx, .request = request, .result = ret};
    bool ok = request->dry_run ? plan_all(&j, error) : run(&j, error);
    unsigned failed = 0;

    qm__session_close(&j.session);
    g_strfreev(j.others);
    QM_EACH_IN (const qm_lost_vm, vm, ret->vms)
        failed += vm->error != NULL;
    return ok && (failed == 0 ||
                  qm__fail(error, QM_ERROR_IO, "%u of %u VMs %s", failed,
                           ret->vms->len,
                           request->dry_run ? "would fail" : "have failed"));
}

void
qm__restore_all_result_clear(qm_restore_all_result *result)
{
    g_clear_pointer(&result->vms, g_ptr_array_unref);
    g_strfreev(result->missing);
}
