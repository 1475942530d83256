/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * In and out without a reboot.
 *
 * A guest that libvirt runs by itself has no gates: to the engine it is one
 * whose disks are all without.  So its image counts only once the record says
 * SAVED, and the record says RUNNING before a guest that leaves writes again.
 * What is saved on the way in has gates in its XML, so that every node, of any
 * version, continues it behind them.
 *
 * While libvirt has it the record says OFF.  The lifecycle table knows no such
 * guests: that one step is written past it.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include <unistd.h>
#include <uuid/uuid.h>
#include "base/fail.h"
#include "base/refuse.h"
#include "adopt.h"
#include "base/crash.h"
#include "engine/integrity/disk-fingerprints.h"
#include "engine/firmware/firmware.h"
#include "virt/vm-busy.h"
#include "image/room.h"
#include "storage/scsi/lun.h"
#include "storage/scsi/reservation.h"
#include "engine/fencing/fencing.h"
#include "base/url.h"
#include "engine/access/iscsi/lun-session.h"
#include "engine/access/iscsi/gate-client.h"

static bool
refuse(const qm_engine *e, GError **error, const char *why)
{
    return qm__refuse(error, "%s: its vault says %s%s%s", why,
                      qm_state_name(e->record.state),
                      e->record.owner.name[0] != '\0' ? ", last on " : "",
                      e->record.owner.name);
}

/* --- where it is --------------------------------------------------------- */

/* Does the running domain reach a disk by its gate?  One whose disks are all
 * files looks the same either way: then the node's note tells. */
static bool
is_gated(qm_engine *e, bool *ret_gated, GError **error)
{
    const char *vault = qm_vault_get_url(e->vault);
    g_autofree char *xml = NULL;
    g_auto(qm_local) note = {0};

    if (e->dom->disks->len > 0) {
        const qm_disk *disk = g_ptr_array_index(e->dom->disks, 0);
        g_autofree char *socket =
            qm__gate_socket(qm__engine_uuid(e), disk->target);
        g_autofree char *vhost =
            qm__gate_vhost(qm__engine_uuid(e), disk->target);

        if (!qm__vm_live_xml(e->vm, qm__engine_call(e, e->t.end), &xml, error))
            return false;
        *ret_gated = strstr(xml, socket) != NULL || strstr(xml, vhost) != NULL;
        return true;
    }
    *ret_gated = qm__local_read(vault, &note, NULL);
    return true;
}

/* The guest may end meanwhile, as quickmigd cleans up after a killed save.  Its
 * XML counts only if it still exists afterwards. */
bool
qm__engine_find_guest(qm_engine *e, qm_guest *ret_guest, GError **error)
{
    g_autoptr(GError) why = NULL;
    qm_vm_state state;
    bool gated = false, known;

    *ret_guest = QM_GUEST_NOWHERE;
    if (!qm__engine_read_record(e, error) || !qm__engine_need_xml(e, error) ||
        !qm__engine_state(e, &state, error))
        return false;
    if (state == QM_VM_NONE)
        return true;
    QM_CRASH_POINT("guest-found");
    known = is_gated(e, &gated, &why);
    if (!qm__engine_state(e, &state, error))
        return false;
    if (state == QM_VM_NONE)
        return true;
    *ret_guest = gated ? QM_GUEST_GATED : QM_GUEST_PLAIN;
    return known || qm__propagate(error, &why);
}

static bool
lock_and_find(qm_engine *e, qm_guest *ret_guest, GError **error)
{
    return qm__engine_lock(e, QM_BY_START_OR_STOP, e->t.work, error) &&
           qm__engine_find_guest(e, ret_guest, error);
}

/* --- the takeover note --------------------------------------------------- */

static char *
note_path(const uint8_t *uuid)
{
    return qm__state_path("takeover", uuid);
}

static bool
write_note(const uint8_t *uuid, uint64_t image_id, GError **error)
{
    g_autofree char *path = note_path(uuid);
    g_autofree char *dir = g_path_get_dirname(path);
    g_autofree char *text = g_strdup_printf("%" PRIu64 "\n", image_id);
    g_autoptr(GError) why = NULL;

    (void) g_mkdir_with_parents(dir, 0700); /* the write reports a failure */
    if (g_file_set_contents_full(path, text, -1,
                                 G_FILE_SET_CONTENTS_CONSISTENT |
                                     G_FILE_SET_CONTENTS_DURABLE,
                                 0600, &why))
        return true;
    return qm__fail(error, QM_ERROR_IO,
                    "cannot record the start of the handover: %s",
                    why->message);
}

/* The record does not show that the next image is of a guest without gates. */
static bool
note_takeover(qm_engine *e, GError **error)
{
    if (!write_note(qm__engine_uuid(e), e->record.image_id + 1, error))
        return false;
    QM_CRASH_POINT("adopt-noted");
    return true;
}

bool
qm__adopt_begin(const uint8_t *uuid, GError **error)
{
    return qm__adopt_image(uuid) != 0 || write_note(uuid, UINT64_MAX, error);
}

uint64_t
qm__adopt_image(const uint8_t *uuid)
{
    g_autofree char *path = note_path(uuid);
    g_autofree char *text = NULL;

    return g_file_get_contents(path, &text, NULL, NULL)
               ? g_ascii_strtoull(text, NULL, 10)
               : 0;
}

void
qm__adopt_forget(const uint8_t *uuid)
{
    g_autofree char *path = note_path(uuid);

    (void) unlink(path); /* it matches no later image */
}

/* --- parts --------------------------------------------------------------- */

bool
qm__engine_disown(qm_engine *e, const char *cause, GError **error)
{
    const qm_node *self = qm__cluster_self(e->cluster);
    qm_record next = e->record;
    qm_history entry = {.time_us = g_get_real_time(),
                        .from = next.state,
                        .to = QM_STATE_OFF,
                        .node_id = self->id};

    qm__firmware_leaves(e);
    next.state = QM_STATE_OFF;
    next.suspended = false;
    next.time_us = entry.time_us;
    g_strlcpy(next.cause, cause, sizeof next.cause);
    if (!qm_vault_write_record(e->vault, &next, error))
        return false;
    QM_CRASH_POINT("disowned");
    e->record = next;
    entry.sequence = next.sequence;
    entry.generation = next.generation;
    g_strlcpy(entry.node, self->name, sizeof entry.node);
    g_strlcpy(entry.cause, cause, sizeof entry.cause);
    (void) qm_vault_append_history(e->vault, &entry, NULL); /* a gap is none */
    qm__engine_done(e);
    qm__adopt_forget(qm__engine_uuid(e));
    qm__local_remove(qm_vault_get_url(e->vault));
    return true;
}

void
qm__engine_choose_copy(qm_engine *e)
{
    uint64_t room = qm_vault_get_info(e->vault)->image_capacity;
    g_autofree char *why = NULL;
    qm_vm_state state;

    e->save.copy = QM_COPY_PAUSED;
    if (room >= qm__room_to_move_live(e->dom->memory) &&
        qm__engine_state(e, &state, NULL) && state == QM_VM_RUNNING &&
        qm__vm_check_live(e->vm, g_strcmp0(e->dom->type, "kvm") != 0,
                          qm__engine_call(e, e->t.end), &why, NULL) &&
        why == NULL)
        e->save.copy = QM_COPY_LIVE;
}

static bool
begin(qm_engine *e, GError **error)
{
    return qm__engine_mark(e, error) &&
           qm__engine_acquire(e, qm__right_own, qm__engine_storage(e), error);
}

/* What a save has left never runs again.  A guest that does was started by
 * somebody else meanwhile, on the same disks. */
static bool
is_leftover(qm_engine *e, GError **error)
{
    qm_vm_state state;

    if (!qm__engine_state(e, &state, error))
        return false;
    if (state == QM_VM_NONE || state == QM_VM_PAUSED)
        return true;
    return refuse(
        e, error,
        "it was started here outside the cluster, ignoring its saved memory");
}

/* No disk has a gate: those are the disks that @e looks after. */
static void
forget_gates(qm_engine *e)
{
    g_ptr_array_set_size(e->dom->disks, 0);
}

/* A guest without gates may have been resumed after its image was complete. */
bool
qm__engine_recover(qm_engine *e, GError **error)
{
    qm_guest guest;

    if (!lock_and_find(e, &guest, error))
        return false;
    if (guest != QM_GUEST_NOWHERE ||
        !(qm__engine_owner(e) & (QM_OWNER_SELF | QM_OWNER_OLD_BOOT)))
        return true;
    if (qm__adopt_image(qm__engine_uuid(e)) == e->record.image_id)
        forget_gates(e);
    if (!begin(e, error) ||
        !qm__engine_transition(e, QM_EVENT_PROBE, NULL, e->t.end, NULL, error))
        return false;
    qm__engine_done(e);
    return true;
}

/* --- in ------------------------------------------------------------------ */

bool
qm__engine_adopt(qm_engine *e, GError **error)
{
    static const qm_figures figures = {.cause = "taken over from libvirt"};
    g_autoptr(GError) also = NULL;
    GError *why = NULL;
    qm_guest guest;

    if (!lock_and_find(e, &guest, error))
        return false;
    if (guest != QM_GUEST_PLAIN || qm__engine_is_saved(e))
        return refuse(e, error, "libvirt has no guest to take over");
    forget_gates(e);
    e->save.adopted = true;
    qm__engine_choose_copy(e);
    qm__engine_need_fencing(e);
    if (!begin(e, error) || !note_takeover(e, error) ||
        !qm__engine_transition(e, QM_EVENT_START, &figures, e->t.end, NULL,
                               error))
        return false;
    if (qm__engine_save(e, NULL, e->t.work, &why)) {
        qm__fingerprint_store(e); /* no reservation protects its disks yet */
        QM_CRASH_POINT("adopt-saved");
        qm__engine_done(e);
        return true;
    }
    if (e->record.state == QM_STATE_RUNNING &&
        !qm__engine_disown(e, "not taken over: it keeps running under libvirt",
                           &also))
        qm__engine_report(e, "adopt", "%s", also->message);
    return qm__propagate(error, &why);
}

bool
qm__engine_go_on(qm_engine *e, GError **error)
{
    qm_guest guest;

    if (!qm__engine_find_guest(e, &guest, error) ||
        (guest == QM_GUEST_PLAIN && !is_leftover(e, error)) ||
        !qm__engine_start(e, error))
        return false;
    QM_CRASH_POINT("adopt-running");
    qm__adopt_forget(qm__engine_uuid(e));
    return true;
}

/* --- out ----------------------------------------------------------------- */

/* libvirt's own disks are other devices for the guest. */
static bool
may_leave(qm_engine *e, GError **error)
{
    QM_EACH_IN (const qm_disk, disk, e->dom->disks) {
        qm_gate_status s;

        if (!qm__gate_get_status(qm__engine_uuid(e), disk->target,
                                 qm__engine_call(e, e->t.end), &s, error))
            return false;
        if (strcmp(s.protocol, "vhost-user") != 0)
            continue;
        return qm__refuse(error,
                          "disk %s was started with disk_protocol=vhost-user: "
                          "restart the guest to run it without quickmig",
                          disk->target);
    }
    return true;
}

/* Removes what an interrupted save or restore has left. */
static bool
back_to_saved(qm_engine *e, qm_guest guest, GError **error)
{
    if ((guest == QM_GUEST_PLAIN && !is_leftover(e, error)) ||
        !begin(e, error) || !qm__engine_clear(e, e->t.end, error))
        return false;
    return qm__engine_transition(e, QM_EVENT_STOP, NULL, e->t.end, NULL, error);
}

static bool
save_gated(qm_engine *e, qm_guest guest, GError **error)
{
    if (guest != QM_GUEST_GATED)
        return refuse(e, error, "it does not run on this node");
    if (!may_leave(e, error))
        return false;
    qm__engine_choose_copy(e);
    return begin(e, error) && qm__engine_save(e, NULL, e->t.work, error);
}

/* On another node its UEFI variables and TPM state may be newer. */
static bool
ended_here(const qm_engine *e, qm_guest guest)
{
    return guest == QM_GUEST_NOWHERE && e->record.state == QM_STATE_OFF &&
           e->record.owner.id == qm__cluster_self(e->cluster)->id;
}

bool
qm__engine_put_by(qm_engine *e, GError **error)
{
    qm_guest guest;

    if (!lock_and_find(e, &guest, error))
        return false;
    if (!ended_here(e, guest)) {
        if (!(qm__engine_is_saved(e) ? back_to_saved : save_gated)(e, guest,
                                                                   error))
            return false;
        qm__engine_done(e);
    }
    qm__local_remove(qm_vault_get_url(e->vault));
    return true;
}

/* Back to where it was: nothing has been written to a disk. */
static bool
keep_saved(qm_engine *e, GError *why, GError **error)
{
    g_autoptr(GError) also = NULL;

    if (e->record.state == QM_STATE_RESTORING &&
        (!qm__engine_destroy(e, qm__engine_uuid(e), QM_KILL_LEFTOVER, e->t.end,
                             &also) ||
         !qm__engine_transition(e, QM_EVENT_STOP, NULL, e->t.end, NULL, &also)))
        qm__engine_report(e, "leave", "%s", also->message);
    return qm__propagate(error, &why);
}

static bool
always(void *opaque, GError **error)
{
    return true;
}

/* Takes the LUN, so that no earlier write can come, and lets it go: libvirt's
 * QEMU has no registration. */
static bool
free_lun(qm_engine *e, const qm_disk *disk, GError **error)
{
    uint16_t node_id = (uint16_t) qm__cluster_self(e->cluster)->id;

    int64_t deadline = qm__engine_storage(e);
    g_autoptr(qm_lun) lun = NULL;
    uint64_t key;

    return qm__disk_log_in(e, disk, true, deadline, &lun, error) &&
           qm__pr_acquire(lun, node_id, always, NULL, deadline, &key, error) &&
           qm__pr_release(lun, key, deadline, error);
}

static bool
is_reserved(qm_engine *e, const qm_disk *disk)
{
    uint64_t holder;

    return qm__engine_holder(e, disk, &holder, NULL) && qm__key_is_ours(holder);
}

/* Those that the host has attached are let go by the restore that follows.
 * @in_use: by libvirt's guest, whose writes would fail while a LUN is taken. */
static bool
free_disks(qm_engine *e, bool in_use, GError **error)
{
    QM_EACH_IN (const qm_disk, disk, e->dom->disks) {
        g_autoptr(GError) why = NULL;

        if (disk->read_only || (in_use && !is_reserved(e, disk)) ||
            free_lun(e, disk, &why) ||
            (e->params.allow_unfenced &&
             g_error_matches(why, QM_ERROR, QM_ERROR_UNSUPPORTED)))
            continue;
        g_propagate_prefixed_error(error, g_steal_pointer(&why),
                                   "disk %s: ", disk->target);
        return false;
    }
    return true;
}

/* Cut off when it was here already. */
static bool
finish_leaving(qm_engine *e, GError **error)
{
    qm_vm_state state;

    return begin(e, error) && qm__engine_state(e, &state, error) &&
           (state != QM_VM_PAUSED || e->record.suspended ||
            qm__vm_resume(e->vm, qm__engine_call(e, e->t.end), error));
}

/* What an attempt that was cut off has loaded was never resumed: it goes, and
 * so do gates. */
static bool
leave(qm_engine *e, GError **error)
{
    GError *why = NULL;
    qm_fault fault;

    if (!is_leftover(e, error) || !begin(e, error) ||
        !qm__engine_clear(e, e->t.end, error) || !free_disks(e, false, error))
        return false;
    QM_CRASH_POINT("disks-freed");
    forget_gates(e);
    e->leaving = true;
    return qm__engine_restore(e, &fault, &why) || keep_saved(e, why, error);
}

bool
qm__engine_let_go(qm_engine *e, GError **error)
{
    qm_guest guest;
    bool ok;

    if (!lock_and_find(e, &guest, error))
        return false;
    if (qm__engine_is_saved(e))
        ok = leave(e, error);
    else if (guest == QM_GUEST_PLAIN)
        ok = (e->record.state == QM_STATE_OFF || finish_leaving(e, error)) &&
             free_disks(e, true, error);
    else
        ok = refuse(e, error, "there is no saved state to resume");
    if (!ok)
        return false;
    return e->record.state == QM_STATE_OFF ||
           qm__engine_disown(e, "handed back to libvirt, with its memory",
                             error);
}

bool
qm__engine_release(qm_engine *e, GError **error)
{
    qm_guest guest;

    if (!lock_and_find(e, &guest, error))
        return false;
    if (!ended_here(e, guest))
        return refuse(e, error, "it has not stopped on this node");
    e->leaving = true; /* so the host's LUNs are released, not acquired */
    return begin(e, error) && qm__engine_clear(e, e->t.end, error) &&
           free_disks(e, false, error) && qm__disks_hand_back(e, error) &&
           qm__engine_disown(e, "handed back to libvirt, without its memory",
                             error);
}
