/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Reads many vaults in parallel.  An unreadable vault is a result like any
 * other, and does not hide the others.
 */
#include "config.h"
#include <string.h>
#include "base/timeouts.h"
#include "ops/lookup/lvm.h"
#include "pacemaker/backup-failure.h"
#include "vm-report.h"
#include "storage/scsi/attached.h"
#include "vault/long-cause.h"
#include "node-failures.h"

#define AT_ONCE   8          /* vaults read in parallel */
#define GATE_WAIT (1 * QM_S) /* for a gate's answer */

static void
free_gate(gpointer p)
{
    qm_gate_report *gate = p;

    g_free(gate->disk);
    g_free(gate);
}

qm_vm_report *
qm__vm_report_new(qm_vm_ref *target)
{
    qm_vm_report *look = g_new0(qm_vm_report, 1);

    look->target = target;
    look->gates = g_ptr_array_new_with_free_func(free_gate);
    look->reserved = g_ptr_array_new_with_free_func(g_free);
    look->volumes = g_ptr_array_new_with_free_func(g_free);
    return look;
}

void
qm__vm_report_free(qm_vm_report *look)
{
    if (look == NULL)
        return;
    qm__vm_ref_free(look->target);
    g_ptr_array_unref(look->gates);
    g_ptr_array_unref(look->reserved);
    g_ptr_array_unref(look->volumes);
    g_clear_pointer(&look->fencing, g_ptr_array_unref);
    qm__domxml_free(look->dom);
    g_strfreev(look->files);
    g_free(look->cause);
    g_clear_pointer(&look->failures, g_ptr_array_unref);
    qm__source_note_free(look->sources);
    g_clear_error(&look->error);
    qm__remote_vault_free(look->away);
    g_free(look);
}

/* By the VM's owner, or the last one. */
static bool
is_reserved(const qm_vm_report *look, const qm_disk *device)
{
    g_autoptr(qm_attached) a = NULL;
    qm_attached_state state;

    return qm__attached_find(device->path, &a, NULL) &&
           qm__attached_look(a, qm__deadline_in(GATE_WAIT), &state, NULL) &&
           qm__key_is_ours(state.holder) &&
           (!qm__has_owner(&look->record) ||
            qm__key_node(state.holder) == look->record.owner.id);
}

static void
look_at_devices(qm_vm_report *look, const qm_domxml *dom)
{
    QM_EACH_IN (const qm_disk, device, dom->devices) {
        if (is_reserved(look, device))
            g_ptr_array_add(look->reserved, g_strdup(device->target));
        else if (qm__is_logical_volume(device->path))
            g_ptr_array_add(look->volumes, g_strdup(device->target));
    }
}

static bool
is_same(const qm_gate_report *a, const qm_gate_report *b)
{
    const qm_gate_status *x = &a->status, *y = &b->status;

    return a->runs == b->runs && x->state == y->state &&
           x->client_pid == y->client_pid && x->broken == y->broken &&
           strcmp(x->path, y->path) == 0;
}

bool
qm__vm_report_poll_gates(qm_vm_report *look)
{
    g_autoptr(GPtrArray) before = look->gates;
    const qm_domxml *dom = look->dom;
    bool same = true;

    look->gates = g_ptr_array_new_with_free_func(free_gate);
    look->ungated_disks =
        dom->n_disks -
        MIN(dom->n_disks, dom->disks->len + look->reserved->len +
                              qm__fencing_reports_fenced(look->fencing));
    for (guint i = 0; i < dom->disks->len; i++) {
        const qm_disk *disk = dom->disks->pdata[i];
        qm_gate_report *gate = g_new0(qm_gate_report, 1);

        gate->disk = g_strdup(disk->target);
        gate->runs = qm__gate_get_status(look->info.uuid, disk->target,
                                         qm__deadline_in(GATE_WAIT),
                                         &gate->status, NULL);
        g_ptr_array_add(look->gates, gate);
        same = same && i < before->len && is_same(gate, before->pdata[i]);
    }
    return same;
}

GStrv
qm__list_disk_files(const char *xml)
{
    g_autoptr(GStrvBuilder) files = g_strv_builder_new();
    g_autoptr(GPtrArray) sources = NULL;

    if (!qm__sources_read(xml, &sources, NULL))
        return NULL;
    QM_EACH_IN (const qm_disk, s, sources)
        if (s->local)
            g_strv_builder_add(files, s->source);
    return g_strv_builder_end(files);
}

/* Only a VM that is down has any. */
static void
look_at_failures(qm_vm_report *look, qm_vault *vault)
{
    g_autoptr(GArray) entries = NULL;

    if (qm__has_owner(&look->record) ||
        !qm_vault_read_history(vault, &entries, NULL))
        return;
    look->failures = qm__failures_read(entries);
    QM_EACH_IN (qm_node_failure, f, look->failures) {
        g_autofree char *part = f->reason;

        f->reason = qm__vault_whole_cause(vault, f->sequence, part);
    }
}

static bool
look_at(const qm_op_context *ctx, qm_vm_report *look, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autofree char *xml = NULL;

    if (!qm__vm_ref_open(ctx, look->target, 0, &vault, error) ||
        !qm_vault_read_record(vault, &look->record, error) ||
        !qm_vault_read_xml(vault, &xml, error) ||
        !qm__domxml_parse(xml, &look->dom, error) ||
        !qm__source_note_read(vault, &look->sources, error))
        return false;
    look->info = *qm_vault_get_info(vault);
    look->cause =
        qm__vault_whole_cause(vault, look->record.sequence, look->record.cause);
    look->files = qm__list_disk_files(xml);
    look_at_devices(look, look->dom);
    look->fencing = qm__fencing_reports(ctx, look->target->hypervisor, xml,
                                        look->sources, &look->record);
    (void) qm__vm_report_poll_gates(look); /* there were none */
    look_at_failures(look, vault);
    return true;
}

static void
work(gpointer data, gpointer user_data)
{
    qm_vm_report *look = data;

    if (!look_at(user_data, look, &look->error) &&
        g_error_matches(look->error, QM_ERROR, QM_ERROR_REFUSED))
        look->away = qm__remote_vault_find(user_data, look->target->resource,
                                           look->target->vault);
}

bool
qm__vm_reports_all(const qm_op_context *ctx, GPtrArray **ret, GError **error)
{
    g_autoptr(GPtrArray) targets = NULL;

    if (!qm__vm_refs_all(ctx, &targets, error))
        return false;
    *ret = g_ptr_array_new_with_free_func((GDestroyNotify) qm__vm_report_free);
    while (targets->len > 0)
        g_ptr_array_add(*ret,
                        qm__vm_report_new(g_ptr_array_steal_index(targets, 0)));
    return true;
}

void
qm__read_in_parallel(const qm_op_context *ctx, GFunc read_one, GPtrArray *items)
{
    GThreadPool *pool;

    if (items->len == 1) {
        read_one(items->pdata[0], (gpointer) ctx);
        return;
    }
    pool = g_thread_pool_new(read_one, (gpointer) ctx, AT_ONCE, FALSE, NULL);
    QM_EACH_IN (void, item, items)
        (void) g_thread_pool_push(pool, item, NULL);
    g_thread_pool_free(pool, FALSE, TRUE);
}

void
qm__vm_reports_read(const qm_op_context *ctx, GPtrArray *looks)
{
    qm__read_in_parallel(ctx, work, looks);
}

/* The report of the VM called @name; NULL: none.  @ret_unread: a vault that
 * cannot be read; NULL: none. */
static bool
choose_by_name(const GPtrArray *looks, const char *name, qm_vm_report **ret,
               const qm_vm_report **ret_unread, GError **error)
{
    *ret = NULL;
    *ret_unread = NULL;
    QM_EACH_IN (qm_vm_report, look, looks) {
        if (look->error != NULL)
            *ret_unread = look;
        else if (strcmp(look->info.name, name) != 0)
            continue;
        else if (*ret != NULL)
            return qm__refuse(
                error, "two VMs are called %s: use the resource ID, %s or %s",
                name, (*ret)->target->resource, look->target->resource);
        else
            *ret = look;
    }
    return true;
}

/* libvirt and Pacemaker tell "web" from "Web", so this is only a hint. */
static const char *
find_other_case(const GPtrArray *looks, const char *name)
{
    QM_EACH_IN (const qm_vm_report, look, looks) {
        if (g_ascii_strcasecmp(look->target->resource, name) == 0)
            return look->target->resource;
        if (look->error == NULL &&
            g_ascii_strcasecmp(look->info.name, name) == 0)
            return look->info.name;
    }
    return NULL;
}

static bool
find_by_vm_name(const qm_op_context *ctx, GPtrArray *looks, const char *name,
                qm_vm_ref **ret, GError **error)
{
    const qm_vm_report *unread;
    const char *similar;
    qm_vm_report *found;

    qm__vm_reports_read(ctx, looks);
    if (!choose_by_name(looks, name, &found, &unread, error))
        return false;
    if (found != NULL) {
        *ret = g_steal_pointer(&found->target);
        return true;
    }
    similar = find_other_case(looks, name);
    if (similar != NULL)
        g_set_error(error, QM_ERROR, QM_ERROR_NOT_FOUND,
                    "no quickmig resource and no VM is called %s; did you mean "
                    "%s? VM names are case-sensitive",
                    name, similar);
    else if (unread != NULL)
        g_set_error(error, QM_ERROR, QM_ERROR_NOT_FOUND,
                    "no quickmig resource is called %s, nor any VM whose vault "
                    "can be read; that of resource %s cannot: %s",
                    name, unread->target->resource, unread->error->message);
    else
        g_set_error(error, QM_ERROR, QM_ERROR_NOT_FOUND,
                    "no quickmig resource and no VM is called %s; see "
                    "quickmig status, or give the vault's address",
                    name);
    return false;
}

bool
qm__vm_ref_find(const qm_op_context *ctx, const char *what, qm_vm_ref **ret,
                GError **error)
{
    g_autoptr(GPtrArray) looks = NULL;
    g_autoptr(qm_url) url = NULL;

    if (qm__is_address(what)) {
        if (!qm__parse_address(what, &url, error))
            return false;
        *ret = qm__vm_ref_new(NULL, what, ctx->connect);
        return true;
    }
    if (!qm__vm_reports_all(ctx, &looks, error))
        return qm__fail_prefixed(
            error,
            "%s is not a vault address, and looking it up in the "
            "cluster failed: ",
            what);
    QM_EACH_IN (qm_vm_report, look, looks)
        if (strcmp(look->target->resource, what) == 0) {
            *ret = g_steal_pointer(&look->target);
            return true;
        }
    return find_by_vm_name(ctx, looks, what, ret, error);
}

bool
qm__vm_ref_find_resource(const qm_op_context *ctx, const char *what,
                         qm_vm_ref **ret, GError **error)
{
    g_autoptr(qm_vm_ref) ref = NULL;

    if (!qm__vm_ref_find(ctx, what, &ref, error))
        return false;
    if (ref->resource == NULL)
        return qm__refuse(error, "%s is not a resource of this cluster", what);
    *ret = g_steal_pointer(&ref);
    return true;
}

void
qm__warn_cold_boot(const qm_op_context *ctx, const qm_vm_ref *target,
                   uint64_t sequence)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(GArray) entries = NULL;

    if (!qm__vm_ref_open(ctx, target, 0, &vault, NULL) ||
        !qm_vault_read_history(vault, &entries, NULL))
        return;
    for (guint i = 1; i < entries->len; i++) {
        const qm_history *h = &g_array_index(entries, qm_history, i);
        g_autofree char *cause = NULL;

        if (h->sequence <= sequence || h->from != QM_STATE_SAVED ||
            h->to != QM_STATE_RUNNING)
            continue;
        cause = qm__vault_whole_cause(vault, h[-1].sequence, h[-1].cause);
        qm__op_warn(ctx, "%s was booted without its saved memory: %s",
                    qm_vault_get_info(vault)->name, cause);
    }
}

const char *
qm__vm_backup_error(const qm_vm_report *look)
{
    const qm_data_note *d = &look->sources->data;
    const char *later =
        qm__backup_failure(look->target->backup_failure, d->backup_us);

    return later != NULL ? later : d->backup_error;
}
