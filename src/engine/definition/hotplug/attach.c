/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Each disk that the vault's XML names has its gate, open: so that whatever
 * dies in between leaves a VM that can be watched, moved and stopped.  So a
 * disk gets its gate before the XML names it, and loses it afterwards; and the
 * guest gets it last, and gives it back first.
 */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "base/refuse.h"
#include "base/crash.h"
#include "engine/state/definition-sync.h"
#include "domain/edit/disk-edit.h"
#include "domain/iscsi/gates.h"
#include "engine/definition/hotplug/iscsi/ungated-luns.h"
#include "engine/definition/disk-sources.h"
#include "attach.h"
#include "virt/vm-busy.h"
#include "virt/vm-devices.h"
#include "virt/vm-resize.h"
#include "storage/scsi/reservation.h"
#include "storage/scsi/attached.h"
#include "engine/engine-private.h"
#include "base/url.h"
#include "virt/vm-block.h"
#include "disk-move.h"
#include "engine/fencing/file/fencing-file.h"
#include "engine/access/iscsi/gate-client.h"
#include "engine/access/iscsi/lun-release.h"

#define LOOK_AGAIN  (200 * QM_MS) /* whether the guest has let go */
#define ASK_AGAIN   (5 * QM_MS)   /* whether QEMU has connected */
#define TARGET_WAIT (15 * QM_S)   /* for a gate to log in again */
#define TARGET_POLL (200 * QM_MS)

/* From here on the VM is this node's, and nobody else works on it. */
bool
qm__disk_change_begin(qm_engine *e, GError **error)
{
    if (!qm__engine_lock(e, QM_BY_OTHER, e->t.work, error) ||
        !qm__engine_acquire(e, qm__right_own, qm__engine_storage(e), error) ||
        !qm__engine_need_xml(e, error))
        return false;
    if (e->record.state == QM_STATE_RUNNING)
        return qm__sources_look(e, error) && qm__disk_move_none(e, error);
    return qm__refuse(error, "VM %s is %s now",
                      qm_vault_get_info(e->vault)->name,
                      qm_state_name(e->record.state));
}

bool
qm__disk_change_use(qm_engine *e, const char *xml, GError **error)
{
    qm_domxml *dom;

    if (!qm__domxml_parse(xml, &dom, error))
        return false;
    qm__domxml_free(e->dom);
    e->dom = dom;
    g_free(e->xml);
    e->xml = g_strdup(xml);
    return true;
}

bool
qm__disk_change_store(qm_engine *e, const char *what, const char *target,
                      GError **error)
{
    g_autofree char *cause = g_strdup_printf("disk %s %s", target, what);

    if (!qm__vault_change_xml(e->vault, qm__cluster_self(e->cluster),
                              &e->record, e->xml, cause, error))
        return false;
    QM_CRASH_POINT("disks-named");
    qm__definition_publish(e->vault, e->resource);
    return true;
}

/* *@ret NULL: the guest does not have it. */
static bool
live_disk(qm_engine *e, const char *target, qm_disk **ret, GError **error)
{
    return qm__vm_disk(e->vm, target, qm__engine_call(e, e->t.end), ret, error);
}

static bool
is_plugged(qm_engine *e, const char *target, bool *ret_plugged, GError **error)
{
    g_autoptr(qm_disk) disk = NULL;

    if (!live_disk(e, target, &disk, error))
        return false;
    *ret_plugged = disk != NULL;
    return true;
}

/* --- attach -------------------------------------------------------------- */

bool
qm__disk_change_open(qm_engine *e, GError **error)
{
    if (!qm__engine_note(e, e->record.generation, error) ||
        !qm__disks_standby(e, qm__engine_storage(e), error) ||
        !qm__disks_check_identity(e, qm__engine_call(e, e->t.end), error) ||
        !qm__disks_acquire(e, false, qm__engine_storage(e), error))
        return false;
    qm__disks_note_identity(e);
    return true;
}

static bool
plug(qm_engine *e, const char *target, GError **error)
{
    g_autofree char *gates = NULL, *disk = NULL;
    bool there;

    if (!is_plugged(e, target, &there, error))
        return false;
    if (there)
        return qm__refuse(error, "the guest has a disk %s already", target);
    if (!qm__domxml_for_gates(e->xml, &gates, error))
        return false;
    qm__files_pause_on_error(e, gates, &gates);
    disk = qm__disk_text(gates, target);
    return qm__vm_attach(e->vm, disk, qm__engine_call(e, e->t.end), error);
}

/* As it was.  What cannot be taken back now costs a process until the VM
 * stops, and a disk that its next boot has. */
static void
take_back(qm_engine *e, const char *old, const char *target)
{
    g_autofree char *now = NULL;
    g_autoptr(GError) why = NULL;

    if (!qm_vault_read_xml(e->vault, &now, &why) ||
        !qm__disk_change_use(e, old, &why) ||
        (strcmp(now, old) != 0 &&
         !qm__disk_change_store(e, "not attached", target, &why)) ||
        !qm__gate_stop(qm__engine_uuid(e), target, qm__engine_call(e, e->t.end),
                       &why) ||
        !qm__engine_note(e, e->record.generation, &why))
        qm__engine_report(e, "attach", "cleanup failed: %s", why->message);
}

bool
qm__engine_attach(qm_engine *e, const qm_disk *storage, char **ret_target,
                  GError **error)
{
    g_autofree char *old = NULL, *xml = NULL, *target = NULL;
    bool known;

    if (!qm__disk_change_begin(e, error))
        return false;
    old = g_strdup(e->xml);
    target = qm__storage_user(storage, old);
    known = target != NULL;
    if (!known && (!qm__disk_add(old, storage->xml, &xml, &target, error) ||
                   !qm__disk_change_use(e, xml, error)))
        return false;
    if ((storage->gated && !qm__disk_change_open(e, error)) ||
        (!known && !qm__disk_change_store(e, "attached", target, error)) ||
        !plug(e, target, error)) {
        if (!known)
            take_back(e, old, target);
        return false;
    }
    qm__disks_changed(e);
    if (e->params.reserve_disks && storage->device &&
        qm__attached_is_lun(storage->path))
        qm__engine_report(
            e, "attach",
            "disk %s is reserved from the VM's next move or start on", target);
    qm__sources_watch(e);
    *ret_target = g_steal_pointer(&target);
    return true;
}

/* --- resize -------------------------------------------------------------- */

/* The gate's socket as QEMU knows it; see qm__gate_alias(). */
static char *
socket_of(qm_engine *e, const char *target, int64_t deadline)
{
    g_autofree char *live = NULL;

    (void) qm__vm_live_xml(e->vm, deadline, &live,
                           NULL); /* renew() reports it */
    for (unsigned n = 0; live != NULL && n < QM_GATE_ALIASES; n++) {
        g_autofree char *alias = qm__gate_alias(target, n);
        g_autofree char *link = qm__gate_socket(qm__engine_uuid(e), alias);

        if (strstr(live, link) != NULL)
            return g_steal_pointer(&link);
    }
    return qm__gate_socket(qm__engine_uuid(e), target);
}

/* QEMU learns a size when it connects, and connects when it has to read. */
static bool
renew(qm_engine *e, const char *target, uint64_t size, int64_t deadline,
      GError **error)
{
    g_autofree char *socket = socket_of(e, target, deadline);
    uint64_t is;

    if (!qm__gate_resize(qm__engine_uuid(e), target, true, deadline, &is,
                         error))
        return false;
    for (;;) {
        g_autoptr(GError) why = NULL;

        if (!qm__vm_touch_disk(e->vm, socket, deadline, error))
            return false;
        if (qm__vm_resize_disk(e->vm, target, size, deadline, &why))
            return true;
        if (!qm__poll_again(ASK_AGAIN, deadline))
            return qm__propagate(error, &why);
    }
}

/* Whatever else happens, a guest that ran runs on. */
static bool
renew_in_pause(qm_engine *e, const char *target, uint64_t size,
               int64_t deadline, GError **error)
{
    g_autoptr(GError) why = NULL;
    bool ok;

    (void) qm__engine_pause_begins(e); /* for who finds it, if we die */
    ok = qm__vm_suspend(e->vm, deadline, error) &&
         renew(e, target, size, deadline, error);
    if (!qm__engine_unpause(e, &why)) {
        if (ok)
            g_propagate_error(error, g_steal_pointer(&why));
        else
            qm__engine_report(e, "resize", "the guest is paused: %s",
                              why->message);
        return false;
    }
    return ok;
}

static bool
is_told_by_gate(qm_engine *e, const char *target, int64_t deadline)
{
    qm_gate_status s;

    return qm__gate_get_status(qm__engine_uuid(e), target, deadline, &s,
                               NULL) &&
           strcmp(s.protocol, "vhost-user") == 0;
}

/* It may know already: it connected after the LUN had grown. */
static bool
tell_guest(qm_engine *e, const char *target, uint64_t size, GError **error)
{
    int64_t deadline = qm__engine_call(e, e->t.end);
    qm_vm_state state;
    g_autoptr(qm_disk) disk = NULL;

    if (qm__vm_resize_disk(e->vm, target, size, deadline, NULL) ||
        is_told_by_gate(e, target, deadline))
        return true;
    if (!qm__vm_get_state(e->vm, deadline, &state, error) ||
        !live_disk(e, target, &disk, error))
        return false;
    return state == QM_VM_RUNNING && (disk == NULL || !disk->reconnects)
               ? renew_in_pause(e, target, size, deadline, error)
               : renew(e, target, size, deadline, error);
}

static bool
check_size(const char *target, uint64_t size, uint64_t least, GError **error)
{
    if (size >= least)
        return true;
    return qm__refuse(error,
                      "the LUN of disk %s has %" G_GUINT64_FORMAT
                      " bytes: enlarge it on the storage first",
                      target, size);
}

/* QEMU grows an image itself, but only follows a device. */
static bool
resize_ungated(qm_engine *e, const char *element, const char *target,
               uint64_t size, uint64_t *ret_size, GError **error)
{
    int64_t deadline = qm__engine_call(e, e->t.end);
    g_autoptr(qm_disk) storage = NULL;
    uint64_t now, device;

    if (!qm__storage_parse(element, &storage, error) ||
        !qm__vm_disk_size(e->vm, target, deadline, &now, &device, error))
        return false;
    if (storage->device && strcmp(storage->format, "raw") == 0) {
        if (!check_size(target, device, size, error))
            return false;
        size = device;
    }
    if (size < now)
        return qm__fail(error, QM_ERROR_REFUSED,
                        "disk %s has %" G_GUINT64_FORMAT
                        " bytes: give a larger SIZE",
                        target, now);
    return qm__vm_resize_disk(e->vm, target, size, e->t.work, error) &&
           qm__vm_disk_size(e->vm, target, qm__engine_call(e, e->t.end),
                            ret_size, NULL, error);
}

/* @ret_live: the disk in the running domain. */
static bool
may_resize(qm_engine *e, const char *target, qm_disk **ret_live, GError **error)
{
    if (!live_disk(e, target, ret_live, error))
        return false;
    if (*ret_live == NULL)
        return qm__fail(error, QM_ERROR_NOT_FOUND, "it has no disk %s", target);
    if (qm__disk_is_direct(e, target))
        return qm__refuse(
            error,
            "disk %s bypasses its gate: use virsh blockresize, or move "
            "the VM first",
            target);
    if ((*ret_live)->sliced)
        return qm__refuse(
            error,
            "disk %s uses only a part of its storage; after quickmig "
            "move-disk, quickmig reboot gives it the rest",
            target);
    return true;
}

/* The gate may be reconnecting: some targets need a restart to grow a LUN. */
static bool
read_lun_size(qm_engine *e, const char *target, uint64_t *ret_size,
              GError **error)
{
    int64_t until = MIN(qm__deadline_in(TARGET_WAIT), qm__engine_half(e));

    for (unsigned tries = 0;; tries++) {
        g_autoptr(GError) why = NULL;

        if (qm__gate_resize(qm__engine_uuid(e), target, false,
                            qm__engine_call(e, e->t.end), ret_size, &why))
            return true;
        if (why->code != QM_ERROR_LOST || !qm__poll_again(TARGET_POLL, until))
            return qm__propagate(error, &why);
        if (tries == 0)
            qm__engine_report(e, "resize",
                              "disk %s: waiting for its iSCSI target", target);
    }
}

bool
qm__engine_resize(qm_engine *e, const char *target, uint64_t least,
                  uint64_t *ret_size, GError **error)
{
    g_autoptr(qm_disk) live = NULL;
    const qm_disk *disk;
    uint64_t size;

    if (!qm__disk_change_begin(e, error) ||
        !may_resize(e, target, &live, error))
        return false;
    disk = qm__gated_disk(e->dom, target);
    if (disk == NULL)
        return resize_ungated(e, live->xml, target, least, ret_size, error);
    if (!read_lun_size(e, target, &size, error) ||
        !check_size(target, size, least, error) ||
        !tell_guest(e, target, size, error) || !qm__disks_need_notes(e, error))
        return false;
    qm__disk_has_grown(e, disk, size);
    qm__disks_note_identity(e);
    *ret_size = size;
    return true;
}

/* --- detach -------------------------------------------------------------- */

static bool
unplug(qm_engine *e, const char *target, GError **error)
{
    g_autoptr(qm_disk) disk = NULL;
    bool there = true;

    if (!live_disk(e, target, &disk, error))
        return false;
    if (disk == NULL)
        return true;
    if (!qm__vm_detach(e->vm, disk->xml, qm__engine_call(e, e->t.end), error))
        return false;
    while (is_plugged(e, target, &there, error) && there &&
           !qm__passed(e->t.work))
        g_usleep(LOOK_AGAIN);
    if (there && (error == NULL || *error == NULL))
        g_set_error(error, QM_ERROR, QM_ERROR_TIMEOUT,
                    "the guest does not release disk %s: is it still in use?",
                    target);
    return !there;
}

static bool
may_go(const qm_engine *e, const char *target, GError **error)
{
    const qm_disk *now = qm__disks_find(e->sources->disks, target);

    if (now == NULL)
        return true;
    return qm__refuse(error, "disk %s has a snapshot, %s: merge it first",
                      target, now->source);
}

bool
qm__engine_detach(qm_engine *e, const char *target, GError **error)
{
    g_autoptr(qm_domxml) was = NULL;
    g_autoptr(qm_domxml) will = NULL;
    g_autofree char *xml = NULL;
    const qm_disk *disk;

    /* What is left has to be a domain that can be saved: with a disk. */
    if (!qm__disk_change_begin(e, error) || !may_go(e, target, error) ||
        !qm__disk_remove(e->xml, target, &xml, error) ||
        !qm__domxml_parse(xml, &will, error) ||
        !qm__domxml_parse(e->xml, &was, error) || !unplug(e, target, error) ||
        !qm__disk_change_use(e, xml, error) ||
        !qm__disk_change_store(e, "detached", target, error))
        return false;
    disk = qm__gated_disk(was, target);
    if (disk != NULL)
        qm__disk_retire(e, disk);
    qm__sources_watch(e);
    return true;
}
