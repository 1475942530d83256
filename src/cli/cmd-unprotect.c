/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig unprotect: a VM of the cluster's becomes libvirt's again, on this
 * host.
 *
 * Never two copies: the VM is stopped by Pacemaker and its record says OFF;
 * then the cluster forgets it; then the vault is acquired, which proves that
 * nobody else can have started it; only then its reservations go, and libvirt
 * gets its definition.  A guest that runs behind gates is saved, and goes on
 * without them (hand-back.h), or is started anew (--restart).
 */
#include "config.h"
#include <string.h>
#include "ops/resource-defaults.h"
#include "cli.h"
#include "pacemaker/cluster.h"
#include "pacemaker/rest.h"
#include "ops/disk-overrides.h"
#include "domain/domxml-text.h"
#include "ops/firmware-transfer.h"
#include "pacemaker/temporary.h"
#include "ops/hand-back.h"
#include "ops/handover.h"
#include "storage/attached.h"
#include "base/url.h"
#include "storage/lun.h"
#include "ops/vm-report.h"
#include "ops/resource-wait.h"
#include "storage/reservation.h"
#include "ops/storage-deps.h"
#include "base/timeouts.h"
#include "guest/vm-define.h"
#include "unprotect-report.h"

typedef cli_unprotecting removal;

static void
clear(removal *r)
{
    qm__vm_ref_free(r->target);
    qm__secret_free(r->xml);
    qm__domxml_free(r->dom);
    g_strfreev(r->own);
    g_clear_pointer(&r->ties, g_ptr_array_unref);
    qm__vd_free(r->before);
    qm__image_key_free(r->key);
}

static void
say(const removal *r, const char *what)
{
    if (!r->o->json)
        g_printerr("%s\n", what);
}

/* --- looking ------------------------------------------------------------- */

/* libvirt would start it on the disks of its XML. */
static bool
check_disks(const removal *r, qm_vault *vault, GError **error)
{
    g_autoptr(qm_source_note) note = NULL;
    g_autofree char *text = NULL;

    if (!qm__source_note_read(vault, &note, error))
        return false;
    if (note->disks->len == 0)
        return true;
    text = qm__disk_override_text(note, note->disks->pdata[0], r->info.name);
    return cli_refuse(error, "%s: %s", r->info.name, text);
}

/* Earlier versions kept it in the encoding of its file. */
static bool
read_xml(removal *r, qm_vault *vault, GError **error)
{
    char *stored = NULL;
    bool ok = qm_vault_read_xml(vault, &stored, error) &&
              qm__domxml_decode(stored, strlen(stored), &r->xml, error) &&
              qm__domxml_parse(r->xml, &r->dom, error);

    qm__secret_free(stored);
    return ok;
}

static bool
read_vault(removal *r, GError **error)
{
    g_autoptr(qm_vault) vault = NULL;

    if (!qm__vm_ref_open(&r->o->op, r->target, 0, &vault, error) ||
        !qm_vault_read_record(vault, &r->record, error))
        return false;
    if (r->xml == NULL && !read_xml(r, vault, error))
        return false;
    r->info = *qm_vault_get_info(vault);
    r->time = qm__vault_move_time(&r->o->op, vault);
    return check_disks(r, vault, error);
}

/* Is it clear who has it, and can it be handed over here? */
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
            return cli_refuse(error,
                              "%s runs on %s: run quickmig unprotect there, or "
                              "move it here first",
                              name, r->record.owner.name);
        return r->o->restart || r->dom->bound == NULL ||
               cli_refuse(error,
                          "%s cannot be saved (%s), and has to be restarted "
                          "once: --restart shuts it down and lets libvirt "
                          "start it here",
                          name, r->dom->bound);
    case QM_STATE_SAVED:
        return cli_refuse(error,
                          "the memory of %s is in its vault: start the VM to "
                          "continue it, or discard it with quickmig discard %s",
                          name, r->target->resource);
    default:
        return cli_refuse(error,
                          "%s is %s: an action is going on or was interrupted; "
                          "let the cluster finish it first",
                          name, qm_state_name(r->record.state));
    }
}

/* Of no use to a VM that stays a resource.  The vault is not needed any more.
 */
static GPtrArray *
find_ties(const removal *r, xmlNode *cib)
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
    g_autoptr(xmlDoc) doc = NULL;
    g_auto(GStrv) foreign = NULL;
    g_autofree char *list = NULL;
    xmlNode *root, *primitive;

    if (!qm__cib_load(cli_deadline(r->o), &doc, &root, error))
        return false;
    r->held = qm__resource_is_held(root, id);
    r->before = qm__vd_before(root, id);
    if (r->before != NULL) { /* what names it stays */
        r->own = g_new0(char *, 1);
        return true;
    }
    primitive = qm__walk_find(root, "primitive", id);
    if (primitive == NULL || primitive->parent == NULL ||
        !qm__walk_is(primitive->parent, "resources"))
        return cli_refuse(
            error,
            "resource %s is in a group or clone: remove it from there first",
            id);
    r->ties = find_ties(r, root);
    qm__resource_constraints(root, id, &r->own, &foreign);
    if (foreign[0] == NULL)
        return true;
    list = g_strjoinv(", ", foreign);
    return cli_refuse(error,
                      "other parts of the configuration name resource %s: %s; "
                      "remove them first",
                      id, list);
}

static bool
check_placement(const removal *r, GError **error)
{
    qm_placement at = {0};
    qm_place place = {0};
    bool ok;

    if (!qm__placement_look(r->target->resource, r->self.name,
                            cli_deadline(r->o), &at, &place, error))
        return false;
    if (r->held) /* and a monitor may have missed the guest meanwhile */
        ok = true;
    else if (at.pending != NULL)
        ok = cli_refuse(error, "%s is busy: %s", r->info.name, at.pending);
    else if (at.blocked || at.failed)
        ok = cli_refuse(error,
                        "%s has failed, Pacemaker is not sure about it: "
                        "crm_resource --cleanup --resource %s first",
                        r->info.name, r->target->resource);
    else if (!at.managed && at.nodes != NULL && at.nodes[0] != NULL)
        ok =
            cli_refuse(error, "Pacemaker does not manage %s now", r->info.name);
    else if (r->record.state == QM_STATE_OFF && at.nodes != NULL &&
             at.nodes[0] != NULL)
        ok = cli_refuse(error,
                        "its vault says that %s is off, Pacemaker that it runs "
                        "on %s: nothing is changed",
                        r->info.name, at.nodes[0]);
    else
        ok = true;
    qm__placement_clear_look(&at);
    return ok;
}

static bool
look(removal *r, GError **error)
{
    g_autoptr(qm_cluster) cluster = NULL;

    if (!qm__vm_ref_find(&r->o->op, r->o->args[0], &r->target, error))
        return false;
    if (r->target->resource == NULL)
        return cli_refuse(error, "%s is not a resource of this cluster",
                          r->o->args[0]);
    if (!qm__cluster_open(cli_deadline(r->o), &cluster, error))
        return false;
    r->self = *qm__cluster_self(cluster);
    if (!read_vault(r, error) || !check_cluster(r, error) ||
        !check_record(r, error) || !check_placement(r, error) ||
        !qm__firmware_key(&r->o->op, r->target, r->xml, &r->key, error))
        return false;
    r->running = r->held || r->record.state == QM_STATE_RUNNING;
    return true;
}

/* --- doing --------------------------------------------------------------- */

/* Whatever its resource says otherwise.  A stop goes by what that was told
 * before; and the time for which this holds begins anew when it stops. */
static bool
have_it_shut_down(const removal *r, int64_t deadline, GError **error)
{
    const char *id = r->target->resource;

    if (!r->running)
        return true;
    say(r, "Asking the guest to shut down");
    return qm__temporary_set(id, QM_TEMPORARY_SHUTDOWN, NULL,
                             cli_deadline(r->o), error) &&
           qm__cluster_await_rest(deadline, error) &&
           qm__temporary_set(id, QM_TEMPORARY_SHUTDOWN, NULL,
                             cli_deadline(r->o), error);
}

static bool
await_stop(removal *r, int64_t deadline, GError **error)
{
    const char *id = r->target->resource;

    if (!qm__await_resource(id, QM_AWAIT_STOPPED, deadline, NULL, error) ||
        !read_vault(r, error)) {
        g_prefix_error(error,
                       "%s stays a resource of the cluster, which stops it; "
                       "quickmig start %s has it run again: ",
                       r->info.name, id);
        return false;
    }
    return r->record.state == QM_STATE_OFF ||
           cli_refuse(error,
                      "%s is stopped, but its vault says %s: it stays a "
                      "resource of the cluster",
                      r->info.name, qm_state_name(r->record.state));
}

static bool
stop(removal *r, GError **error)
{
    const char *id = r->target->resource;
    int64_t deadline = qm__deadline_in(r->o->op.move_timeout * QM_S);

    if (have_it_shut_down(r, deadline, error) &&
        qm__resource_set(id, true, "target-role", "Stopped", error) &&
        await_stop(r, deadline, error))
        return true;
    if (r->running) /* it would end by itself */
        (void) qm__temporary_set(id, 0, NULL, cli_deadline(r->o), NULL);
    return false;
}

static bool
forget(void *opaque, GError **error)
{
    const removal *r = opaque;

    for (char **id = r->own; *id != NULL; id++)
        if (!qm__cib_remove("constraints/*", *id, error))
            return false;
    return qm__cib_remove("primitive", r->target->resource, error);
}

static bool
is_off(const qm_record *record, void *opaque, GError **error)
{
    return record->state == QM_STATE_OFF ||
           cli_refuse(error,
                      "it was changed meanwhile: its vault says %s on %s",
                      qm_state_name(record->state), record->owner.name);
}

static bool
release_lun(const removal *r, const qm_url *url, bool vault, GError **error)
{
    qm_lun_params params = {
        .url = url, .nexus = QM_NEXUS_WRITER, .node_id = (uint16_t) r->self.id};
    char *secret = NULL;
    bool ok;

    if (!qm__chap_secret(&r->o->op, url, r->target->hypervisor, vault, &secret,
                         error))
        return false;
    params.chap_secret = secret;
    ok = qm__pr_give_up(&params, cli_deadline(r->o), error);
    qm__secret_free(secret);
    return ok;
}

static bool
is_directory(const qm_url *url)
{
    return url->dir != NULL && !qm__url_is_device(url);
}

/* Those that the host has attached. */
static bool
release_devices(const removal *r, GError **error)
{
    for (guint i = 0; i < r->dom->devices->len; i++) {
        const qm_device *d = r->dom->devices->pdata[i];

        if (!qm__attached_free_path(d->path, (uint16_t) r->self.id,
                                    cli_deadline(r->o), error)) {
            g_prefix_error(error, "disk %s: ", d->target);
            return false;
        }
    }
    return true;
}

/* Its disks are free already. */
static bool
release_vault(const removal *r, GError **error)
{
    g_autoptr(qm_url) url = NULL;

    return qm_url_parse(r->target->vault, &url, error) &&
           (is_directory(url) || release_lun(r, url, true, error));
}

/* Under the VM's lock, with the vault held until the disks are free. */
static bool
release(const removal *r, GError **error)
{
    g_autoptr(qm_lock) lock = NULL;
    g_autoptr(qm_vault) vault = NULL;
    qm_record record;

    if (!qm__lock_vm(&r->o->op, r->info.uuid, &lock, error) ||
        !qm__vm_ref_open(&r->o->op, r->target, (uint16_t) r->self.id, &vault,
                         error) ||
        !qm_vault_acquire(vault, is_off, NULL, cli_deadline(r->o), &record,
                          error) ||
        !qm__firmware_export(&r->o->op, vault, &record, &r->self, r->xml,
                             r->key, error))
        return false;
    for (guint i = 0; i < r->dom->disks->len; i++) {
        const qm_disk *disk = r->dom->disks->pdata[i];

        if (disk->read_only)
            continue;
        if (!release_lun(r, disk->url, false, error)) {
            g_prefix_error(error, "disk %s: ", disk->target);
            return false;
        }
    }
    if (!release_devices(r, error))
        return false;
    g_clear_pointer(&vault, qm_vault_close);
    return release_vault(r, error);
}

static bool
give_back(removal *r, GError **error)
{
    const char *uri =
        r->o->op.connect != NULL ? r->o->op.connect : r->target->hypervisor;
    int64_t deadline = qm__deadline_in(r->o->op.move_timeout * QM_S);
    g_autoptr(qm_vm) vm = NULL;

    if (!qm__vm_open(uri, r->info.uuid, deadline, &vm, error) ||
        !qm__vm_define(vm, r->xml, deadline, error)) {
        g_prefix_error(error,
                       "%s is no resource any more, and not yet libvirt's "
                       "(quickmig vault show %s --xml has its XML): ",
                       r->info.name, r->target->vault);
        return false;
    }
    if (!r->running || r->o->stopped)
        return true;
    if (!qm__vm_start_defined(vm, deadline, error)) {
        g_prefix_error(
            error, "%s is libvirt's again, but does not start: ", r->info.name);
        return false;
    }
    r->started = true;
    return true;
}

static qm_hand_back
leaving(const removal *r)
{
    return (qm_hand_back){.ctx = &r->o->op,
                          .target = r->target,
                          .node = r->self.name,
                          .name = r->info.name,
                          .uuid = r->info.uuid,
                          .xml = r->xml,
                          .before = r->before};
}

static bool
hand_over_running(removal *r, GError **error)
{
    const qm_hand_back l = leaving(r);
    g_autoptr(GError) why = NULL;

    if (!qm__hand_back(&l, forget, r, error))
        return false;
    r->started = true;
    if (!release_vault(r, &why))
        cli_warn("its vault is still reserved: %s", why->message);
    return true;
}

/* VirtualDomain starts it again, if it ran. */
static bool
return_stopped(removal *r, GError **error)
{
    const qm_hand_back l = leaving(r);

    return qm__hand_back_off(&l, error) &&
           (!r->running || r->o->stopped ||
            qm__resource_unset(r->target->resource, "target-role", error));
}

static bool
hand_over(removal *r, GError **error)
{
    if (r->running && !r->o->restart && !r->o->stopped)
        return hand_over_running(r, error);
    if (!stop(r, error))
        return false;
    if ((r->before == NULL && !forget(r, error)) || !release(r, error)) {
        g_prefix_error(error, "%s is stopped and was not given to libvirt: ",
                       r->info.name);
        return false;
    }
    return r->before != NULL ? return_stopped(r, error) : give_back(r, error);
}

bool
cli_unprotect(const cli_options *o, GString *out, GError **error)
{
    cli_options timed = *o;
    removal r = {.o = &timed};
    qm_handed_back done = {0};
    bool ok;

    timed.op.move_timeout = qm__move_time(o->op.move_timeout, 0, 0);
    if (!o->dry_run &&
        !qm__hand_back_finish(&timed.op, o->args[0], &done, error))
        return false;
    if (done.vd != NULL) {
        cli_print_handed_back(o, &done, out);
        qm__vd_free(done.vd);
        return true;
    }
    timed.op.move_timeout = o->op.move_timeout;
    ok = look(&r, error);
    timed.op.move_timeout = r.time;
    ok = ok && (o->dry_run || hand_over(&r, error));
    if (ok)
        cli_unprotect_report(&r, out);
    clear(&r);
    return ok;
}
