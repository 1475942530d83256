/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A probe asks one question of a node that may lack everything: is the VM
 * here?  An error makes Pacemaker stop a healthy VM elsewhere, a wrong "no"
 * could start it twice.
 *
 * Nothing was started here in this boot when all of this is so: the node has
 * no note of this vault, nor of this resource (it is written before the first
 * side effect of a start, and goes with the boot); the vault, where it can be
 * read, does not say otherwise; no action is under way; and there is neither a
 * QEMU nor a gate that could be of this VM.  A migration that is still loading
 * the memory has not started it either.
 *
 * A copy that somebody started past the cluster is ended only where another
 * node surely has the VM: the vault says so, that node is there, and each of
 * the VM's LUNs is reserved by it.  So the copy has never written to them.
 */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "base/uuid-text.h"
#include "engine/state/stop-request.h"
#include "engine/engine-private.h"
#include "engine/boot/watermark.h"
#include "engine/integrity/disk-fingerprints.h"
#include "storage/scsi/reservation.h"
#include "engine/migrate/dead-worker.h"
#include "engine/outage/lost-disks.h"
#include "engine/outage/share-outage.h"
#include "postpone.h"
#include "engine/access/iscsi/gate-client.h"
#include "engine/job-record.h"
#include "base/daemon.h"
#include "engine/firmware/firmware-erase.h"

#define GATE_SUFFIX ".control"

/* --- was it ever here? --------------------------------------------------- */

static bool unsure(GError **error, const char *format, ...) G_GNUC_PRINTF(2, 3);

static bool
unsure(GError **error, const char *format, ...)
{
    g_autofree char *text = NULL;
    va_list args;

    va_start(args, format);
    text = g_strdup_vprintf(format, args);
    va_end(args);
    return qm__fail(error, QM_ERROR_BUSY, "it may be here: %s", text);
}

/* Neither the vault's VM nor another one of the same resource. */
static bool
has_no_note(qm_engine *e, GError **error)
{
    g_autoptr(GError) why = NULL;
    g_autofree char *url = NULL;
    g_auto(qm_local) note = {0};

    if (qm__local_read(e->params.vault, &note, &why))
        return unsure(error, "it was started on this node");
    if (!g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND))
        return unsure(error, "%s", why->message);
    if (e->resource == NULL)
        return true;
    if (!qm__local_find(e->resource, &url, error))
        return false;
    return url == NULL ||
           unsure(error, "%s started the VM of vault %s", e->resource, url);
}

/* Where it cannot be read, the node's note stands in for it. */
static bool
vault_agrees(qm_engine *e, GError **error)
{
    qm_record record;

    if (e->vault == NULL || !qm_vault_read_record(e->vault, &record, NULL))
        return true;
    return qm_lifecycle_owner(&record, qm__cluster_self(e->cluster), false) !=
               QM_OWNER_SELF ||
           unsure(error, "its vault says %s here", qm_state_name(record.state));
}

/* Could a QEMU or gate of @uuid be of this VM?  @own NULL: it is not known
 * which VM the vault is of, and only what belongs to another one is not. */
static bool
may_be_ours(const uint8_t *uuid, const uint8_t *own)
{
    g_auto(qm_local) note = {0};

    if (own != NULL)
        return memcmp(uuid, own, QM_UUID_LEN) == 0;
    return !qm__local_find_vm(uuid, &note);
}

/* What runs without the vault's file system is of another VM: this one's QEMU
 * would need what is there. */
static bool
has_no_process(const qm_engine *e, const uint8_t *own, GError **error)
{
    g_autoptr(GArray) uuids = NULL; /* QM_UUID_LEN bytes each */

    if (own == NULL && e->unmounted)
        return true;
    if (!qm__vm_processes(&uuids, error))
        return false;
    for (guint i = 0; i < uuids->len; i++) {
        const uint8_t *uuid = (const uint8_t *) uuids->data + i * QM_UUID_LEN;

        if (may_be_ours(uuid, own))
            return unsure(error, "a QEMU of VM %s runs", QM_UUID_TEXT(uuid));
    }
    return true;
}

/* "UUID-vda.control"; only those that somebody serves. */
static bool
is_live_gate(qm_engine *e, const char *name, uint8_t *ret_uuid)
{
    g_autofree char *text = g_strndup(name, UUID_STR_LEN - 1);
    g_autofree char *disk = NULL;
    g_autoptr(GError) why = NULL;
    qm_gate_status status;

    if (!g_str_has_suffix(name, GATE_SUFFIX) ||
        strlen(name) <= UUID_STR_LEN + strlen(GATE_SUFFIX) ||
        uuid_parse(text, ret_uuid) != 0)
        return false;
    disk = g_strndup(name + UUID_STR_LEN,
                     strlen(name) - UUID_STR_LEN - strlen(GATE_SUFFIX));
    return qm__gate_get_status(ret_uuid, disk, qm__engine_call(e, e->t.end),
                               &status, &why) ||
           !g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND);
}

static bool
has_no_gate(qm_engine *e, const uint8_t *own, GError **error)
{
    g_autofree char *path = g_build_filename(qm__run_dir(), "gate", NULL);
    g_autoptr(GError) why = NULL;
    g_autoptr(GDir) dir = g_dir_open(path, 0, &why);
    const char *name;
    uint8_t uuid[QM_UUID_LEN];

    if (dir == NULL)
        return g_error_matches(why, G_FILE_ERROR, G_FILE_ERROR_NOENT) ||
               unsure(error, "%s", why->message);
    while ((name = g_dir_read_name(dir)) != NULL)
        if (is_live_gate(e, name, uuid) && may_be_ours(uuid, own))
            return unsure(error, "the gate %s runs", name);
    return true;
}

/* A start that has just begun. */
static bool
has_no_action(qm_engine *e, const uint8_t *own, GError **error)
{
    g_autofree char *path =
        own != NULL ? qm__slot_path(own, QM_SLOT_GUEST) : NULL;
    pid_t holder = 0;

    if (own == NULL || e->lock != NULL ||
        !g_file_test(path, G_FILE_TEST_EXISTS))
        return true;
    return qm__lock_holder(path, &holder, error) &&
           (holder == 0 || unsure(error, "an action is in progress"));
}

/* The worker of an incoming migration sets the marker before it takes over.
 * A guest that arrives directly may have no other copy by then. */
static bool
is_only_loading(const qm_engine *e)
{
    g_autofree char *marker = NULL;
    qm_local vm;

    if (!qm__engine_identify(e, &vm))
        return false;
    marker = qm__marker_get(vm.uuid);
    return marker == NULL && qm__worker_is_receiving(vm.uuid) &&
           (!qm__params_transport(&e->params)->flag ||
            qm__vm_started(vm.uuid) == 0);
}

bool
qm__engine_never_here(qm_engine *e, GError **error)
{
    uint8_t uuid[QM_UUID_LEN];
    const uint8_t *own = NULL;

    if (e->cluster == NULL)
        return unsure(error, "the cluster does not answer");
    if (!qm__uri_is_local(e->params.hypervisor))
        return unsure(error, "its libvirt is on another host");
    if (is_only_loading(e))
        return vault_agrees(e, error);
    if (e->vault != NULL)
        own = qm__engine_uuid(e);
    else if (qm__address_vm(e->params.vault, uuid))
        own = uuid;
    return has_no_note(e, error) && vault_agrees(e, error) &&
           has_no_action(e, own, error) && has_no_process(e, own, error) &&
           has_no_gate(e, own, error) &&
           qm__cluster_publish_boot(e->cluster, qm__engine_call(e, e->t.end),
                                    error);
}

bool
qm__engine_knows_at_once(qm_engine *e, bool probe, bool *ret_running)
{
    g_auto(qm_local) note = {0};

    if (!qm__local_read(e->params.vault, &note, NULL))
        return false;
    *ret_running = note.generation != 0 &&
                   qm__known_loss(&note) != QM_LOSS_NONE &&
                   qm__engine_is_live(e, NULL);
    return *ret_running || (probe && is_only_loading(e));
}

/* --- a second copy ------------------------------------------------------- */

/* Each LUN that the guest writes to, and there is one. */
static bool
owner_has_disks(qm_engine *e, GError **error)
{
    unsigned held = 0;

    if (!qm__engine_need_xml(e, error))
        return false;
    QM_EACH_IN (const qm_disk, disk, e->dom->disks) {
        uint64_t holder;

        if (disk->read_only)
            continue;
        if (!qm__engine_holder(e, disk, &holder, error))
            return false;
        if (!qm__key_is_ours(holder) ||
            qm__key_node(holder) != e->record.owner.id)
            return unsure(error, "%s does not hold its disk %s",
                          e->record.owner.name, disk->target);
        held++;
    }
    return held > 0 || unsure(error, "none of its disks can be reserved");
}

bool
qm__engine_end_copy(qm_engine *e, const qm_facts *facts, GError **error)
{
    bool member;

    if (e->lock == NULL || e->record.state != QM_STATE_RUNNING ||
        facts->owner != QM_OWNER_ALIVE || facts->domain == QM_DOMAIN_NONE)
        return unsure(error, "no other node is known to run it");
    if (!qm__cluster_is_member(e->cluster, e->record.owner.id, &member, error))
        return false;
    if (!member)
        return unsure(error, "%s is not there", e->record.owner.name);
    if (!owner_has_disks(e, error) || !qm__engine_clear(e, e->t.end, error))
        return false;
    qm__engine_report(e, "copy",
                      "ended: it was started outside the cluster; the VM runs "
                      "on %s",
                      e->record.owner.name);
    return true;
}

void
qm__engine_probed(qm_engine *e)
{
    /* After a cleanup by hand; otherwise quickmigd does it. */
    if (e->resource != NULL)
        (void) qm__postponed_stop_poll(
            e->resource, qm__engine_call(e, e->t.end), NULL, NULL);
    if (e->vm == NULL || e->cluster == NULL)
        return;
    qm__engine_tell_key(e);
    if (!qm__daemon_runs()) /* the request stays for the next probe */
        (void) qm__firmware_erase_pending(NULL,
                                          qm__cluster_self(e->cluster)->name,
                                          qm__engine_call(e, e->t.work), NULL);
    if (e->vault == NULL)
        return;
    qm__watermark_publish(e);
    qm__fingerprint_probed(e);
    qm__note_remove(qm__engine_uuid(e), QM_NOTE_ARRIVING);
}
