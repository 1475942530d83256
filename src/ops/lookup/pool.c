/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A pool only says where new vaults go.  Each resource has its vault's whole
 * address, so the agent knows nothing of pools.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include "base/cause.h"
#include "base/file-system.h"
#include "base/share.h"
#include "base/units.h"
#include "image/room.h"
#include "pacemaker/cib.h"
#include "pool.h"
#include "ops/lookup/resource-defaults.h"
#include "vault/vault-pool.h"
#include "vault/vault-storage.h"
#include "vault/vm-disks.h"
#include "vault/vault-address.h"

bool
qm__pools_load(const qm_op_context *ctx, GPtrArray **ret, GError **error)
{
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__op_cib(ctx, &cib, error))
        return false;
    *ret = qm__pools_of(cib);
    return true;
}

/* --- mounts -------------------------------------------------------------- */

/* NULL: @path is missing, or on the root file system. */
static char *
mount_of(const char *path, char *(*resolve)(const char *) )
{
    g_autofree char *real = g_path_is_absolute(path) ? resolve(path) : NULL;
    char *mount = NULL;

    if (real != NULL)
        (void) qm__fs_locks_at(real, NULL, &mount); /* doctor checks those */
    if (g_strcmp0(mount, "/") == 0)
        g_clear_pointer(&mount, g_free);
    return mount;
}

static bool
shares_mount(const qm_pool *pool, const char *path)
{
    g_autofree char *own = mount_of(pool->address, qm__path_resolve);
    g_autofree char *other = mount_of(path, qm__path_resolve_new);

    return own != NULL && g_strcmp0(own, other) == 0;
}

bool
qm__pools_share(const GPtrArray *pools, const char *path)
{
    QM_EACH_IN (const qm_pool, pool, pools)
        if (shares_mount(pool, path))
            return true;
    return false;
}

void
qm__pools_accept(qm_hardware *hardware, const GPtrArray *pools)
{
    for (guint i = hardware->obstacles->len; i-- > 0;) {
        const qm_obstacle *o = hardware->obstacles->pdata[i];

        if (o->kind == QM_OBSTACLE_DOUBT && o->path != NULL &&
            qm__pools_share(pools, o->path))
            g_ptr_array_remove_index(hardware->obstacles, i);
    }
}

/* --- choosing ------------------------------------------------------------ */

static char *
list_names(const GPtrArray *pools)
{
    GString *text = g_string_new(NULL);

    for (guint i = 0; i < pools->len; i++)
        g_string_append_printf(text, "%s%s", i > 0 ? ", " : "",
                               ((const qm_pool *) pools->pdata[i])->name);
    return g_string_free(text, FALSE);
}

const qm_pool *
qm__pool_require(const GPtrArray *pools, const char *name, GError **error)
{
    const qm_pool *pool = qm__pool_named(pools, name);
    g_autofree char *names = list_names(pools);

    if (pool == NULL)
        g_set_error(error, QM_ERROR, QM_ERROR_NOT_FOUND,
                    "there is no vault pool %s; the cluster has %s", name,
                    pools->len > 0 ? names : "none");
    return pool;
}

static bool
holds_disk(const qm_pool *pool, const char *xml)
{
    g_auto(GStrv) files = qm__list_disk_files(xml);
    g_autoptr(GPtrArray) layers = NULL;
    const char *kind = qm__vault_disk_kind(pool->address);

    if (kind != NULL && qm__vm_disks(xml, NULL, QM_DISKS_BOOT, &layers, NULL))
        QM_EACH_IN (const qm_disk, disk, layers)
            if (strcmp(disk->kind, kind) == 0)
                return true;
    QM_EACH_STRING (file, files)
        if (shares_mount(pool, file))
            return true;
    return false;
}

const qm_pool *
qm__pool_choose(const GPtrArray *pools, const char *name, const char *xml,
                GError **error)
{
    g_autofree char *names = list_names(pools);
    const qm_pool *found = NULL;
    unsigned n = 0;

    if (name != NULL)
        return qm__pool_require(pools, name, error);
    QM_EACH_IN (const qm_pool, pool, pools) {
        if (pools->len == 1 || (xml != NULL && holds_disk(pool, xml))) {
            found = pool;
            n++;
        }
    }
    if (n == 1)
        return found;
    if (pools->len == 0)
        g_set_error(error, QM_USAGE_ERROR, 0,
                    "--vault VAULT is missing, and the cluster has no vault "
                    "pool: quickmig pool add NAME ADDRESS");
    else
        g_set_error(error, QM_USAGE_ERROR, 0,
                    "the cluster has several vault pools (%s): choose one with "
                    "--pool",
                    names);
    return NULL;
}

/* VMs of different hosts may have the same name. */
static char *
name_suffix(const uint8_t *uuid)
{
    return g_strdup_printf("-%02x%02x%02x%02x", uuid[0], uuid[1], uuid[2],
                           uuid[3]);
}

char *
qm__pool_new_address(const qm_pool *pool, const char *vm, const uint8_t *uuid)
{
    g_autofree char *id = qm__resource_id(vm), *suffix = name_suffix(uuid);
    g_autofree char *name = g_strconcat(id, suffix, NULL);

    return qm__pool_address(pool->address, name);
}

/* --- contents ------------------------------------------------------------ */

bool
qm__is_unprotected(const qm_record *record)
{
    return record->state == QM_STATE_OFF &&
           qm__cause_of_record(record->cause) == QM_CAUSE_UNPROTECTED;
}

/* A new vault's image IDs start at the current time. */
bool
qm__record_is_later(const qm_record *a, const qm_record *b)
{
    return a->image_id != b->image_id ? a->image_id > b->image_id
                                      : a->sequence > b->sequence;
}

bool
qm__pool_vaults(const qm_op_context *ctx, const qm_pool *pool,
                const uint8_t *uuid, GStrv *ret, GError **error)
{
    g_autoptr(GStrvBuilder) addresses = g_strv_builder_new();
    g_autofree char *suffix = uuid != NULL ? name_suffix(uuid) : g_strdup("");
    g_auto(qm_vault_login) login = {0};
    g_auto(GStrv) names = NULL;

    if (!qm__vault_login(ctx, pool->address, NULL, 0, &login, error) ||
        !qm__pool_names(&login.params, suffix, qm__op_deadline(ctx), &names,
                        error))
        return qm__fail_prefixed(error, "vault pool %s: ", pool->name);
    QM_EACH_STRING (name, names) {
        g_autofree char *address = qm__pool_address(pool->address, name);

        if (*name != '.')
            g_strv_builder_add(addresses, address);
    }
    *ret = g_strv_builder_end(addresses);
    return true;
}

static bool
has_resource(const GPtrArray *vms, const char *address)
{
    g_autofree char *slashed = g_strconcat(address, "/", NULL);

    QM_EACH_IN (const qm_vm_report, vm, vms) {
        const char *vault = vm->target->vault;

        if (g_strcmp0(vault, address) == 0 || g_strcmp0(vault, slashed) == 0)
            return true;
    }
    return false;
}

static bool
read_pool(const qm_op_context *ctx, const qm_pool *pool, const GPtrArray *vms,
          qm_pool_report *r, GError **error)
{
    g_auto(qm_vault_login) login = {0};
    g_auto(GStrv) addresses = NULL;
    qm_vault_space space;

    if (!qm__pool_vaults(ctx, pool, NULL, &addresses, error) ||
        !qm__vault_login(ctx, pool->address, NULL, 0, &login, error) ||
        !qm__vault_inspect(&login.params, qm__op_deadline(ctx), &space, error))
        return false;
    r->free = space.bytes;
    QM_EACH_STRING (a, addresses)
        if (!has_resource(vms, a))
            g_ptr_array_add(r->orphans, qm__vm_report_new(qm__vm_ref_new(
                                            NULL, a, ctx->connect)));
    qm__vm_reports_read(ctx, r->orphans);
    return true;
}

/* --- space --------------------------------------------------------------- */

static gint
largest_first(gconstpointer a, gconstpointer b)
{
    uint64_t x = (*(const qm_vm_report *const *) a)->dom->memory;
    uint64_t y = (*(const qm_vm_report *const *) b)->dom->memory;

    return (x < y) - (x > y);
}

/* Each image is freed when its VM has arrived, so the largest few count. */
static uint64_t
drain_demand(const GPtrArray *running, const char *node)
{
    uint64_t sum = 0;

    for (guint i = 0, n = 0; i < running->len && n < QM_POOL_DRAIN_AT_ONCE;
         i++) {
        const qm_vm_report *vm = running->pdata[i];

        if (strcmp(vm->record.owner.name, node) == 0) {
            sum += qm__room_to_save(vm->dom->memory);
            n++;
        }
    }
    return sum;
}

void
qm__pool_demand(qm_pool_report *r, const GPtrArray *vms)
{
    g_autoptr(GPtrArray) running = g_ptr_array_new();

    QM_EACH_IN (qm_vm_report, vm, vms) {
        if (vm->target->vault == NULL ||
            !qm__pool_contains(r->address, vm->target->vault))
            continue;
        r->used++;
        if (vm->error == NULL && qm__has_owner(&vm->record) &&
            vm->dom->bound == NULL)
            g_ptr_array_add(running, vm);
    }
    g_ptr_array_sort(running, largest_first);
    QM_EACH_IN (const qm_vm_report, vm, running) {
        uint64_t drain = drain_demand(running, vm->record.owner.name);

        if (qm__vm_params(vm->target)->stop_action == QM_STOP_SAVE)
            r->shutdown += qm__room_to_save(vm->dom->memory);
        if (drain <= r->drain)
            continue;
        r->drain = drain;
        g_free(r->drain_node);
        r->drain_node = g_strdup(vm->record.owner.name);
    }
}

char *
qm__pool_shortage(const qm_pool_report *r)
{
    g_autofree char *has = qm__bytes(r->free), *drain = qm__bytes(r->drain);
    g_autofree char *all = qm__bytes(r->shutdown);

    if (r->error != NULL || r->free >= MAX(r->drain, r->shutdown))
        return NULL;
    if (r->free < r->drain)
        return g_strdup_printf(
            "vault pool %s has %s free; draining %s needs up to %s, and a "
            "cluster shutdown %s: migrations can fail",
            r->name, has, r->drain_node, drain, all);
    return g_strdup_printf(
        "vault pool %s has %s free; a cluster shutdown needs "
        "up to %s: guests that do not fit are shut down",
        r->name, has, all);
}

static void
free_report(gpointer data)
{
    qm_pool_report *r = data;

    g_free(r->name);
    g_free(r->address);
    g_clear_error(&r->error);
    g_ptr_array_unref(r->orphans);
    g_free(r->drain_node);
    g_free(r);
}

GPtrArray *
qm__pool_reports(const qm_op_context *ctx, const qm_cib *cib,
                 const GPtrArray *vms)
{
    GPtrArray *reports = g_ptr_array_new_with_free_func(free_report);
    g_autoptr(GPtrArray) pools = qm__pools_of(cib);

    QM_EACH_IN (const qm_pool, pool, pools) {
        qm_pool_report *r = g_new0(qm_pool_report, 1);

        r->name = g_strdup(pool->name);
        r->address = g_strdup(pool->address);
        r->orphans =
            g_ptr_array_new_with_free_func((GDestroyNotify) qm__vm_report_free);
        if (read_pool(ctx, pool, vms, r, &r->error))
            qm__pool_demand(r, vms);
        g_ptr_array_add(reports, r);
    }
    return reports;
}

/* --- operations ---------------------------------------------------------- */

bool
qm__op_pool_list(const qm_op_context *ctx, GPtrArray **ret, GError **error)
{
    g_autoptr(GPtrArray) pools = NULL, vms = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__op_cib(ctx, &cib, error))
        return false;
    pools = qm__pools_of(cib);
    if (pools->len > 0) {
        if (!qm__vm_reports_all(ctx, &vms, error))
            return false;
        qm__vm_reports_read(ctx, vms);
    }
    *ret = qm__pool_reports(ctx, cib, vms);
    return true;
}

bool
qm__op_pool_remove(const qm_op_context *ctx, const char *name, GError **error)
{
    g_autoptr(GPtrArray) pools = NULL, vms = NULL;
    const qm_pool *pool;

    if (!qm__pools_load(ctx, &pools, error) ||
        (pool = qm__pool_require(pools, name, error)) == NULL ||
        !qm__vm_refs_all(ctx, &vms, error))
        return false;
    QM_EACH_IN (const qm_vm_ref, vm, vms)
        if (qm__pool_of_vault(pools, vm->vault) == pool)
            return qm__refuse(error,
                              "%s has its vault in pool %s: move that first, "
                              "with quickmig vault move %s",
                              vm->resource, name, vm->resource);
    return qm__pool_set(name, NULL, error);
}
