/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The new record must not let a second copy start, or end the one that runs. So
 * it is RUNNING only on the node that runs the guest, in the generation that
 * its gates hold, and OFF only if Pacemaker knows that the VM runs nowhere.  It
 * is never SAVED.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/share-files.h"
#include "base/share.h"
#include "base/url.h"
#include "ops/cluster/cluster-retry.h"
#include "engine/state/definition-sync.h"
#include "engine/definition/disk-sources.h"
#include "engine/firmware/firmware.h"
#include "ops/handover/firmware-transfer.h"
#include "virt/vm.h"
#include "ops/remote/local-vm.h"
#include "ops/check/definition-check.h"
#include "ops/check/preflight.h"
#include "ops/registry.h"
#include "ops/cluster/storage-owner.h"
#include "vault-rebuild.h"
#include "ops/lookup/vm-report.h"
#include "vault/vault-storage.h"

typedef struct {
    const qm_op_context *ctx;
    const qm_vault_rebuild_request *request;
    qm_vm_ref *target;
    qm_url *url;
    qm_cluster *cluster;
    qm_definition *copy;
    qm_domxml *dom;
    qm_local local; /* zero: the VM was not started here */
    qm_lock *lock;
    qm_record record; /* the new one */
    char *newer_on;
} rebuild;

static void
clear(rebuild *r)
{
    g_clear_pointer(&r->lock, qm__lock_release);
    g_clear_pointer(&r->cluster, qm__cluster_close);
    qm__local_clear(&r->local);
    qm__domxml_free(r->dom);
    qm__definition_free(r->copy);
    qm_url_free(r->url);
    g_free(r->newer_on);
    qm__vm_ref_free(r->target);
}

/* --- the definition ------------------------------------------------------ */

/* Without its vault, only the copy knows the VM's name. */
static bool
find_resource(rebuild *r, GError **error)
{
    g_autoptr(GPtrArray) copies = qm__definitions();
    const char *what = r->request->vm;

    if (!qm__is_address(what) &&
        qm__vm_ref_find(r->ctx, what, &r->target, NULL))
        return true;
    QM_EACH_IN (const qm_definition, d, copies)
        if ((strcmp(d->name, what) == 0 || strcmp(d->vault, what) == 0) &&
            qm__vm_ref_find(r->ctx, d->resource, &r->target, NULL))
            return true;
    return qm__vm_ref_find(r->ctx, what, &r->target, error);
}

static bool
begin(rebuild *r, GError **error)
{
    if (!find_resource(r, error))
        return false;
    if (r->target->resource == NULL || r->target->vault == NULL)
        return qm__refuse(
            error, "%s is not a resource of this cluster that names a vault",
            r->request->vm);
    (void) qm__local_read(r->target->vault, &r->local, NULL); /* may be none */
    r->copy = qm__definition_find(r->target->vault, r->target->resource);
    return qm__parse_address(r->target->vault, &r->url, error) &&
           qm__require_local_vault(r->ctx, qm__vault_path(r->url), error) &&
           qm__cluster_open(qm__op_deadline(r->ctx), &r->cluster, error);
}

static bool
is_behind(const rebuild *r, const qm_record *record)
{
    return record->generation < r->local.generation ||
           (r->copy != NULL && qm__definition_is_newer(r->copy, record));
}

/* NULL: it is lost, damaged, rolled back or another VM's. */
static qm_definition *
read_intact(const rebuild *r)
{
    g_autoptr(qm_vault) vault = NULL;
    g_autoptr(qm_definition) now = NULL;

    if (!qm__vm_ref_open(r->ctx, r->target, 0, &vault, NULL) ||
        !qm__definition_read(vault, NULL, &now, NULL) ||
        is_behind(r, &now->record) ||
        (r->copy != NULL && memcmp(now->uuid, r->copy->uuid, QM_UUID_LEN) != 0))
        return NULL;
    return g_steal_pointer(&now);
}

/* A vault is not lost just because its server hangs. */
static bool
is_reachable(const rebuild *r, GError **error)
{
    const char *dir = qm__vault_directory(r->url);

    return dir == NULL || qm__path_responds(dir, error);
}

static bool
use_copy(rebuild *r, GError **error)
{
    if (r->copy == NULL)
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "this node has no copy of the definition of %s: try "
                        "another node, or give it with --xml FILE",
                        r->target->resource);
    if (!r->request->force &&
        !qm__definition_newer_on(r->copy, qm__op_deadline(r->ctx), &r->newer_on,
                                 error))
        return false;
    if (r->newer_on != NULL)
        return qm__refuse(error,
                          "%s has a newer definition of %s: give it with --xml "
                          "FILE, or accept this node's with --force",
                          r->newer_on, r->copy->name);
    return qm__domxml_parse(r->copy->xml, &r->dom, error);
}

static bool
use_file(rebuild *r, GError **error)
{
    g_autofree char *xml = g_strdup(r->request->text);

    if (!qm__domxml_parse(xml, &r->dom, error))
        return false;
    if (strstr(xml, qm__run_dir()) != NULL)
        return qm__refuse(error,
                          "%s is the XML of a running guest: replace the "
                          "gates' sockets by the disks' iSCSI sources",
                          r->request->xml);
    if (r->copy == NULL) {
        r->copy = qm__definition_new();
        memcpy(r->copy->uuid,
               r->local.generation > 0 ? r->local.uuid : r->dom->uuid,
               QM_UUID_LEN);
    }
    if (memcmp(r->dom->uuid, r->copy->uuid, QM_UUID_LEN) != 0)
        return qm__refuse(error, "%s does not have the UUID of %s",
                          r->request->xml, r->target->resource);
    if (!qm__definition_check(r->ctx, r->request->no_check, &xml, error))
        return false;
    g_free(r->copy->xml);
    r->copy->xml = g_steal_pointer(&xml);
    return true;
}

static bool
choose_definition(rebuild *r, GError **error)
{
    if (!(r->request->xml != NULL ? use_file(r, error) : use_copy(r, error)))
        return false;
    g_strlcpy(r->copy->name, r->dom->name, sizeof r->copy->name);
    return true;
}

/* --- the record ---------------------------------------------------------- */

static bool
check_cluster(const rebuild *r, bool *ret_managed, GError **error)
{
    const char *self = qm__cluster_self(r->cluster)->name;
    const char *id = r->target->resource;
    g_auto(qm_placement) at = {0};
    bool ok;

    if (!qm__cluster_quorate(r->cluster, &ok, error))
        return false;
    if (!ok)
        return qm__refuse(error, "%s has no quorum, so %s may run elsewhere",
                          self, id);
    if (!qm__placement_poll(id, "", &at, NULL, error))
        return false;
    for (char **node = at.nodes; ok && node != NULL && *node != NULL; node++)
        if (strcmp(*node, self) != 0)
            ok = qm__refuse(error, "%s is active on %s now: repeat the command",
                            id, *node);
    *ret_managed = at.managed;
    return ok;
}

/* The definition must name the LUNs that the guest writes to. */
static bool
check_gates(const rebuild *r, GError **error)
{
    guint gates = r->local.disks != NULL ? g_strv_length(r->local.disks) : 0;

    if (gates != r->dom->disks->len)
        return qm__refuse(error,
                          "%s runs with %u iSCSI disks, but the definition has "
                          "%u: give the right one with --xml FILE",
                          r->dom->name, gates, r->dom->disks->len);
    for (guint i = 0; i < gates; i++) {
        const qm_disk *disk = r->dom->disks->pdata[i];
        g_autofree char *lun =
            g_strdup_printf("/%s/%d", disk->url->iqn, disk->url->lun);
        qm_gate_status gate;

        if (!qm__gate_get_status(r->dom->uuid, disk->target,
                                 qm__op_deadline(r->ctx), &gate, NULL))
            continue; /* it has died, and needs the vault to be restarted */
        if (gate.state == QM_GATE_FENCED)
            return qm__refuse(error, "this node has lost disk %s of %s: %s",
                              disk->target, r->dom->name, gate.reason);
        if (!g_str_has_suffix(gate.lun, lun))
            return qm__refuse(error,
                              "disk %s of %s is %s, but the definition names "
                              "another LUN: give the right one with --xml FILE",
                              disk->target, r->dom->name, gate.lun);
    }
    return true;
}

static bool
plan_running(rebuild *r, GError **error)
{
    if (r->local.generation == 0 ||
        memcmp(r->local.uuid, r->dom->uuid, QM_UUID_LEN) != 0)
        return qm__refuse(
            error,
            "%s runs here, but was not started from vault %s: restore the "
            "resource's former vault address, or shut the guest down",
            r->dom->name, r->url->text);
    r->record.state = QM_STATE_RUNNING;
    r->record.generation = r->local.generation;
    r->record.owner = *qm__cluster_self(r->cluster);
    return check_gates(r, error) &&
           qm__cluster_own_fencing(r->cluster, qm__op_deadline(r->ctx),
                                   &r->record.fenced_us, error);
}

/* A generation is never used twice: a node may have published it as released.
 * Since the copy was checked, it has risen less than once a second. */
static void
plan_off(rebuild *r)
{
    int64_t age_s = r->record.time_us / QM_S - r->copy->checked_s;

    r->record.state = QM_STATE_OFF;
    r->record.generation =
        MAX(r->copy->record.generation, r->local.generation) +
        (uint64_t) MAX(age_s, 0) + 1;
    r->record.owner = r->copy->record.owner;
}

static bool
plan_record(rebuild *r, bool managed, GError **error)
{
    g_autoptr(qm_vm) vm = NULL;
    qm_vm_state state;

    if (!qm__lock_vm(r->ctx, r->dom->uuid, &r->lock, error) ||
        !qm__op_open_vm(r->ctx, r->target->hypervisor, r->dom->uuid, &vm,
                        error) ||
        !qm__vm_get_state(vm, qm__op_deadline(r->ctx), &state, error))
        return false;
    r->record =
        (qm_record){.time_us = g_get_real_time(), .cause = "vault rebuilt"};
    if (state != QM_VM_NONE)
        return plan_running(r, error);
    plan_off(r);
    return managed || r->request->force ||
           qm__refuse(error,
                      "Pacemaker does not manage %s now, so it may run on "
                      "another node; if it does not, use --force",
                      r->dom->name);
}

/* A record that is up to date is replaced only by one that says the same. */
static bool
may_replace(const qm_record *old, void *opaque, GError **error)
{
    const rebuild *r = opaque;

    if (old->generation <= r->record.generation &&
        (is_behind(r, old) ||
         (r->record.state == QM_STATE_OFF
              ? old->state == QM_STATE_OFF || r->request->force
              : old->state == QM_STATE_RUNNING &&
                    old->owner.id == r->record.owner.id)))
        return true;
    return qm__refuse(
        error,
        "its record is still valid and says %s (node %s, generation %" PRIu64
        ")%s",
        qm_state_name(old->state), old->owner.name, old->generation,
        r->record.state == QM_STATE_OFF
            ? "; --force replaces it, and discards any saved memory"
            : "");
}

/* --- the storage --------------------------------------------------------- */

/* An empty mount point looks like a deleted vault. */
static bool
check_file_system(const rebuild *r, const char *existing, GError **error)
{
    g_autofree char *file_system = qm__definition_file_system(existing);

    return r->request->force || strcmp(r->copy->vault, r->url->text) != 0 ||
           strcmp(file_system, r->copy->file_system) == 0 ||
           qm__refuse(error,
                      "%s is not on the file system that held the vault: "
                      "mount that, or use --force",
                      qm__vault_directory(r->url));
}

/* With its parents.  @dir NULL: the vault needs none. */
static bool
make_directory(const rebuild *r, const char *dir, GError **error)
{
    g_autofree char *parent = NULL;
    struct stat st;

    if (dir == NULL)
        return true;
    if (!qm__file_stat(dir, &st, error))
        return false;
    if (st.st_mode != 0)
        return check_file_system(r, dir, error);
    parent = g_path_get_dirname(dir);
    return make_directory(r, parent, error) && qm__dir_make(dir, error);
}

static bool
check_storage(const rebuild *r, GError **error)
{
    g_autoptr(GPtrArray) checks = NULL;
    g_autofree char *warning = NULL;
    unsigned flags = (r->request->no_check ? QM_PREFLIGHT_SKIP : 0) |
                     qm__preflight_flags(qm__vm_params(r->target), false);

    if (!qm__preflight_disks(r->ctx, flags, r->dom, r->url, &checks, error) ||
        (!r->request->no_check &&
         !qm__check_owner(r->ctx, r->copy->xml, r->url->text, true, error)) ||
        !make_directory(r, qm__vault_directory(r->url), error) ||
        !qm__preflight_size(r->ctx, flags, r->dom, r->url, &warning, error))
        return false;
    if (warning != NULL)
        qm__op_warn(r->ctx, "%s", warning);
    return true;
}

static bool
write_vault(rebuild *r, GError **error)
{
    const qm_rebuild how = {.definition = r->copy,
                            .record = r->record,
                            .self = qm__cluster_self(r->cluster),
                            .force = r->request->force,
                            .right = may_replace,
                            .opaque = r};
    g_auto(qm_vault_login) login = {0};

    return qm__vault_login_url(r->ctx, r->url, r->target->hypervisor,
                               (uint16_t) how.self->id, &login, error) &&
           qm__vault_rebuild(&login.params, &how, qm__op_deadline(r->ctx),
                             error);
}

/* Reads the vault back, and adds what only the running guest knows. */
static bool
complete(rebuild *r, GError **error)
{
    g_auto(qm_local_vm)
        node = {.ctx = r->ctx, .target = qm__vm_ref_copy(r->target)};

    qm__fw_note_remove(r->dom->uuid);
    if (!qm__local_vm_engine(&node, "rebuild", error))
        return false;
    qm__engine_set_lock(node.engine, g_steal_pointer(&r->lock));
    return qm__engine_record_guest(node.engine, error);
}

/* --- the operation ------------------------------------------------------- */

static void
warn_about_firmware(const rebuild *r)
{
    if (qm__has_firmware_state(r->copy->xml))
        qm__op_warn(
            r->ctx,
            "the UEFI variables and TPM state of %s are only on the node "
            "that ran it last (last known: %s): start it there",
            r->dom->name,
            r->record.owner.id != 0 ? r->record.owner.name : "none");
}

static void
set_result(const rebuild *r, const qm_definition *d, const qm_record *record,
           bool changed, qm_vault_rebuild_result *ret)
{
    *ret = (qm_vault_rebuild_result){.vm = g_strdup(d->name),
                                     .resource = g_strdup(r->target->resource),
                                     .vault = g_strdup(r->url->text),
                                     .record = *record,
                                     .changed = changed,
                                     .checked_s = d->checked_s};
    memcpy(ret->uuid, d->uuid, QM_UUID_LEN);
}

static bool
run(rebuild *r, qm_vault_rebuild_result *ret, GError **error)
{
    g_autoptr(qm_definition) intact = NULL;
    bool managed = false;

    /* First: only the node that runs the guest notices every rollback. */
    if (!check_cluster(r, &managed, error) || !is_reachable(r, error))
        return false;
    intact = read_intact(r);
    if (intact != NULL) {
        set_result(r, intact, &intact->record, false, ret);
        return true;
    }
    if (!choose_definition(r, error) || !plan_record(r, managed, error) ||
        !check_storage(r, error) || !write_vault(r, error) ||
        !complete(r, error))
        return false;
    if (r->record.state == QM_STATE_OFF)
        warn_about_firmware(r);
    set_result(r, r->copy, &r->record, true, ret);
    return true;
}

static bool
run_here(const qm_op_context *ctx, const void *in, void *out, GError **error)
{
    const qm_vault_rebuild_request *request = in;
    qm_vault_rebuild_result *ret = out;
    g_autoptr(qm_op_entry) entry =
        qm__op_register("vault rebuild", request->vm);
    rebuild r = {.ctx = ctx, .request = request};
    bool ok = begin(&r, error) && run(&r, ret, error);

    if (r.local.generation == 0) /* else only this node can rebuild it */
        ret->newer_on = g_strdup(r.newer_on);
    clear(&r);
    return ok;
}

const qm_remote_op qm__remote_rebuild = {
    .name = "vault rebuild",
    .run = run_here,
    .request = QM_FIELDS(QM_FIELD(TEXT, qm_vault_rebuild_request, vm),
                         QM_FIELD(TEXT, qm_vault_rebuild_request, xml),
                         QM_FIELD(TEXT, qm_vault_rebuild_request, text),
                         QM_FIELD(PLAIN, qm_vault_rebuild_request, force),
                         QM_FIELD(PLAIN, qm_vault_rebuild_request, no_check)),
    .result =
        QM_FIELDS(QM_FIELD(TEXT, qm_vault_rebuild_result, vm),
                  QM_FIELD(TEXT, qm_vault_rebuild_result, resource),
                  QM_FIELD(TEXT, qm_vault_rebuild_result, vault),
                  QM_FIELD(PLAIN, qm_vault_rebuild_result, uuid),
                  QM_FIELD(PLAIN, qm_vault_rebuild_result, record.state),
                  QM_FIELD(PLAIN, qm_vault_rebuild_result, record.generation),
                  QM_FIELD(CHARS, qm_vault_rebuild_result, record.owner.name),
                  QM_FIELD(PLAIN, qm_vault_rebuild_result, changed),
                  QM_FIELD(PLAIN, qm_vault_rebuild_result, checked_s),
                  QM_FIELD(TEXT, qm_vault_rebuild_result, newer_on)),
    .request_size = sizeof(qm_vault_rebuild_request),
    .result_size = sizeof(qm_vault_rebuild_result),
};

bool
qm__op_vault_rebuild(const qm_op_context *ctx,
                     const qm_vault_rebuild_request *request,
                     qm_vault_rebuild_result *ret, GError **error)
{
    qm_vault_rebuild_request loaded = *request;
    g_autofree char *text = NULL, *node = NULL;
    g_autoptr(qm_domxml) dom = NULL;

    if (request->xml != NULL &&
        !qm__op_load_xml(ctx, request->xml, &text, &dom, error))
        return false;
    loaded.text = text;
    if (qm__remote_run(ctx, &qm__remote_rebuild, request->vm, &loaded, ret,
                       error))
        return true;
    node = g_steal_pointer(&ret->newer_on);
    if (node == NULL)
        return false;
    g_clear_error(error);
    qm__op_progress(ctx, "Using the newer copy of the definition on %s", node);
    return qm__remote_run_on(ctx, &qm__remote_rebuild, node, &loaded, ret,
                             error);
}
