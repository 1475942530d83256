/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * There are never two copies.  Pacemaker stops the VM, and its record is OFF.
 * The resource is removed.  Acquiring the vault proves that nobody has started
 * the VM since.  Only then are its reservations released, and libvirt gets its
 * definition. A running guest is handed over
 * (unprotect/unprotect-running.h), or restarted.
 */
#include "config.h"
#include <string.h>
#include "base/cause.h"
#include "base/url.h"
#include "ops/definition/disk-overrides.h"
#include "domain/domxml-text.h"
#include "ops/handover/firmware-transfer.h"
#include "ops/handover/handover.h"
#include "ops/vm/power.h"
#include "pacemaker/rest.h"
#include "ops/cluster/resource-wait.h"
#include "ops/resource/storage-deps.h"
#include "config-file.h"
#include "ops/protect/protect-running.h"
#include "release-disks.h"
#include "unprotect-running.h"
#include "virt/vm-define.h"
#include "ops/lookup/vm-report.h"
#include "vault/vault-backend.h"
#include "vault/vault-storage.h"
#include "ops/remote/local-vm.h"
#include "ops/handover/snapshot-transfer.h"
#include "engine/access/iscsi/reserved.h"
#include "ops/remote/holder.h"
#include "virt/vm-bound.h"
#include "ops/lookup/transfer-rate.h"

typedef qm_unprotect_result removal;

void
qm__unprotect_result_clear(removal *r)
{
    qm__vm_ref_free(r->target);
    qm__secret_free(r->xml);
    qm__domxml_free(r->dom);
    g_strfreev(r->own);
    g_clear_pointer(&r->ties, g_ptr_array_unref);
    qm__vd_free(r->before);
    qm__image_key_free(r->key);
}

/* --- checks -------------------------------------------------------------- */

/* libvirt would start it on the disks of its XML. */
static bool
check_disks(const removal *r, qm_vault *vault, GError **error)
{
    g_autoptr(qm_source_note) note = NULL;
    g_autofree char *text = NULL;

    if (!qm__source_note_read(vault, &note, error))
        return false;
    if (note->data.journal != NULL)
        return qm__refuse(error,
                          "a restore or revert of %s is incomplete: quickmig "
                          "start completes it",
                          r->info.name);
    if (note->disks->len == 0)
        return true;
    text = qm__disk_override_text(note, note->disks->pdata[0], r->info.name);
    return qm__refuse(error, "%s: %s", r->info.name, text);
}

/* Earlier versions kept it in the encoding of its file. */
static bool
read_xml(removal *r, qm_vault *vault, GError **error)
{
    g_autoptr(qm_secret_text) stored = NULL;

    return qm_vault_read_xml(vault, &stored, error) &&
           qm__domxml_decode(stored, strlen(stored), &r->xml, error) &&
           qm__domxml_parse(r->xml, &r->dom, error);
}

static bool
read_vault(removal *r, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;

    if (!qm__vm_ref_open(r->ctx, r->target, 0, &vault, error) ||
        !qm_vault_read_record(vault, &r->record, error))
        return false;
    if (r->xml == NULL && !read_xml(r, vault, error))
        return false;
    r->info = *qm_vault_get_info(vault);
    r->time = qm__vault_move_time(r->ctx, vault);
    r->rate = qm__vault_rate(vault);
    return check_disks(r, vault, error);
}

/* Is its owner certain, and can this node hand it to libvirt? */
static bool
check_record(const removal *r, GError **error)
{
    const char *name = r->info.name;

    if (r->held && r->record.owner.id == r->self.id)
        return true;
    switch (r->record.state) {
    case QM_STATE_OFF:
        return true;
    case QM_STATE_RUNNING:
        if (r->record.owner.id != r->self.id)
            return qm__refuse(error, "%s runs on %s now: repeat the command",
                              name, r->record.owner.name);
        return true;
    case QM_STATE_SAVED:
        return qm__refuse(error,
                          "the memory of %s is in its vault: start the VM to "
                          "continue it, or discard it with quickmig discard %s",
                          name, r->target->resource);
    default:
        return qm__refuse(error,
                          "%s is %s: an action is in progress or was "
                          "interrupted; let the cluster finish it first",
                          name, qm_state_name(r->record.state));
    }
}

/* The storage resources of its disks; the vault no longer counts. */
static GPtrArray *
find_storage_deps(const removal *r, const qm_cib *cib)
{
    g_autoptr(qm_hardware) hardware = NULL;

    return qm__hardware_read(r->xml, qm__file_place_here, &hardware, NULL)
               ? qm__storage_deps_for(cib, r->target->resource, hardware, NULL)
               : NULL;
}

static bool
check_cluster(removal *r, GError **error)
{
    const char *id = r->target->resource;
    g_autoptr(qm_cib) cib = NULL;
    g_auto(GStrv) foreign = NULL;
    g_autofree char *list = NULL;
    const qm_cib_rsc *primitive;

    if (!qm__op_cib(r->ctx, &cib, error))
        return false;
    r->held = qm__resource_is_held(cib, id);
    r->before = qm__vd_before(cib, id);
    primitive = qm__cib_primitive(cib, id);
    r->disabled = primitive != NULL && qm__cib_is_stopped(cib, primitive);
    if (r->before != NULL) { /* its constraints stay */
        r->own = g_new0(char *, 1);
        return true;
    }
    if (primitive == NULL || primitive->parent != NULL)
        return qm__refuse(
            error,
            "resource %s is in a group or clone: remove it from there first",
            id);
    r->ties = find_storage_deps(r, cib);
    qm__resource_constraints(cib, id, &r->own, &foreign);
    if (foreign[0] == NULL)
        return true;
    list = g_strjoinv(", ", foreign);
    return qm__refuse(error,
                      "other parts of the configuration name resource %s: %s; "
                      "remove them first",
                      id, list);
}

static bool
check_placement(const removal *r, GError **error)
{
    g_auto(qm_placement) at = {0};

    if (!qm__placement_after_monitor(r->ctx, r->target->resource, &at, error))
        return false;
    if (r->held) /* and a monitor may have missed the guest meanwhile */
        return true;
    if (at.pending != NULL)
        return qm__refuse(error, "%s is busy: %s", r->info.name, at.pending);
    if (at.blocked || at.failed)
        return qm__refuse(error,
                          "%s has failed, Pacemaker is not sure about it: "
                          "crm_resource --cleanup --resource %s first",
                          r->info.name, r->target->resource);
    if (!at.managed && qm__placement_node(&at) != NULL)
        return qm__refuse(error, "Pacemaker does not manage %s now",
                          r->info.name);
    if (r->record.state == QM_STATE_OFF && qm__placement_node(&at) != NULL)
        return qm__refuse(
            error,
            "its vault says that %s is off, Pacemaker that it runs "
            "on %s: nothing is changed",
            r->info.name, at.nodes[0]);
    return true;
}

static bool
plan_handover(removal *r, GError **error)
{
    g_autoptr(GPtrArray) reserved = qm__reserved_read(r->info.uuid);
    qm_handover_guest guest = {.dom = r->dom,
                               .state = r->record.state,
                               .rate = r->rate,
                               .reserves = reserved->len > 0,
                               .leaves = true};
    g_autoptr(qm_vm) vm = NULL;
    qm_vm_state state;

    if (!qm__op_open_vm(r->ctx, r->target->hypervisor, r->info.uuid, &vm,
                        error) ||
        !qm__vm_get_state(vm, qm__op_deadline(r->ctx), &state, error))
        return false;
    if (state == QM_VM_NONE)
        return true;
    guest.vm = vm;
    (void) qm__ask_bound(r->target->hypervisor, r->dom,
                         qm__op_deadline(r->ctx));
    return qm__handover_plan(r->ctx, &guest, &r->handover, error) &&
           (r->handover.in_place || r->held ||
            qm__domxml_why_unsaved(r->dom) == NULL ||
            qm__refuse(error,
                       "%s cannot be saved (%s), and has to be restarted "
                       "once: --restart shuts it down and lets libvirt "
                       "start it here",
                       r->info.name, qm__domxml_why_unsaved(r->dom)));
}

static bool
inspect(removal *r, GError **error)
{
    g_autoptr(qm_cluster) cluster = NULL;

    if (!qm__vm_ref_find_resource(r->ctx, r->request->vm, &r->target, error))
        return false;
    if (!qm__cluster_open(qm__op_deadline(r->ctx), &cluster, error))
        return false;
    r->self = *qm__cluster_self(cluster);
    if (!r->request->dry_run)
        qm__local_vm_sync(r->ctx, r->target);
    if (!read_vault(r, error) || !check_cluster(r, error) ||
        !check_record(r, error) || !check_placement(r, error) ||
        !qm__firmware_key(r->ctx, r->target, r->xml, &r->key, error) ||
        (r->before != NULL && !qm__config_files_check(r, error)))
        return false;
    r->running = r->held || r->record.state == QM_STATE_RUNNING;
    return !r->running || r->request->restart || r->request->stopped ||
           plan_handover(r, error);
}

/* --- changes ------------------------------------------------------------- */

static bool
shut_down(const removal *r, GError **error)
{
    const char *id = r->target->resource;
    const qm_power_request request = {
        .vm = id, .action = QM_POWER_SHUTDOWN, .approved = true};
    g_auto(qm_power_result) unused = {0};

    if (!r->running)
        return (r->disabled ||
                qm__resource_set(id, true, "target-role", "Stopped", error)) &&
               qm__await_resource(r->ctx, id, QM_AWAIT_STOPPED,
                                  qm__op_move_deadline(r->ctx), NULL, error);
    qm__op_progress(r->ctx, "Asking the guest to shut down");
    return qm__cluster_await_rest(qm__op_move_deadline(r->ctx), error) &&
           qm__op_power(r->ctx, &request, &unused, error);
}

static bool
stop(removal *r, GError **error)
{
    if (!shut_down(r, error) || !read_vault(r, error))
        return qm__fail_prefixed(
            error,
            "%s stays a resource of the cluster; if it stops, "
            "quickmig start %s starts it again: ",
            r->info.name, r->target->resource);
    return r->record.state == QM_STATE_OFF ||
           qm__refuse(error,
                      "%s was stopped, but its vault says %s, so it may have "
                      "been started again: it stays a resource of the cluster",
                      r->info.name, qm_state_name(r->record.state));
}

/* Call this after the disks are released. */
static bool
release_vault(const removal *r, GError **error)
{
    g_autoptr(GError) why = NULL;
    g_auto(qm_vault_login) login = {0};
    g_autoptr(qm_url) url = NULL;

    if (!qm__vault_mark_unprotected(r->ctx, r->target, &r->self, &why))
        qm__op_warn(r->ctx, "its vault does not record the unprotect: %s",
                    why->message);
    return qm_url_parse(r->target->vault, &url, error) &&
           qm__vault_login_url(r->ctx, url, r->target->hypervisor,
                               (uint16_t) r->self.id, &login, error) &&
           qm__vault_release(&login.params, qm__op_deadline(r->ctx), error);
}

/* Under the VM's lock, with the vault held until the disks are free. */
static bool
release_storage(const removal *r, GError **error)
{
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(qm_vault) vault = NULL;
    qm_record record;

    qm__holder_release(r->ctx, r->target);
    if (!qm__lock_vm(r->ctx, r->info.uuid, &lock, error) ||
        !qm__vm_ref_open(r->ctx, r->target, (uint16_t) r->self.id, &vault,
                         error) ||
        !qm__vault_acquire_off(r->ctx, vault, &record, error) ||
        !qm__firmware_export(r->ctx, vault, &record, &r->self, r->xml, r->key,
                             error))
        return false;
    if (!qm__release_disks(r->ctx, r->target, r->dom, (uint16_t) r->self.id,
                           error))
        return false;
    g_clear_pointer(&vault, qm_vault_close);
    return release_vault(r, error);
}

static bool
define_in_libvirt(removal *r, GError **error)
{
    int64_t deadline = qm__op_move_deadline(r->ctx);
    const char *uri =
        r->ctx->connect != NULL ? r->ctx->connect : r->target->hypervisor;
    g_autoptr(qm_vm) vm = NULL;

    if (!qm__vm_open(uri, r->info.uuid, deadline, &vm, error) ||
        !qm__vm_define(vm, r->xml, deadline, error))
        return qm__fail_prefixed(
            error,
            "%s is no longer a resource, and not yet defined in "
            "libvirt (quickmig vault show %s --xml has its XML): ",
            r->info.name, r->target->vault);
    qm__snapshots_export(r->ctx, r->target->vault, r->target->hypervisor);
    if (!r->running || r->request->stopped)
        return true;
    if (!qm__vm_start_defined(vm, deadline, error))
        return qm__fail_prefixed(
            error, "%s is defined in libvirt again, but does not start: ",
            r->info.name);
    r->started = true;
    return true;
}

static bool
hand_over_running(removal *r, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (!qm__hand_back(r, error))
        return false;
    r->started = true;
    if (!release_vault(r, &why))
        qm__op_warn(r->ctx, "its vault is still reserved: %s", why->message);
    return true;
}

/* VirtualDomain starts it again, if it ran. */
static bool
return_stopped(removal *r, GError **error)
{
    return qm__hand_back_off(r, error) &&
           (!r->running || r->request->stopped ||
            qm__resource_unset(r->target->resource, "target-role", error));
}

static bool
hand_over(removal *r, GError **error)
{
    if (r->running && !r->request->restart && !r->request->stopped)
        return hand_over_running(r, error);
    if (!stop(r, error))
        return false;
    if ((r->before == NULL &&
         !qm__resource_delete(r->target->resource, r->own, error)) ||
        !release_storage(r, error))
        return qm__fail_prefixed(
            error,
            "%s is stopped and was not given to libvirt: ", r->info.name);
    return r->before != NULL ? return_stopped(r, error)
                             : define_in_libvirt(r, error);
}

bool
qm__op_unprotect(const qm_op_context *ctx, const qm_unprotect_request *request,
                 qm_unprotect_result *ret, GError **error)
{
    qm_op_context timed = *ctx;
    bool ok;

    ret->ctx = &timed;
    ret->request = request;
    ok = inspect(ret, error);
    timed.move_timeout = ret->time;
    ok = ok && (request->dry_run || hand_over(ret, error));
    ret->ctx = NULL;
    return ok;
}
