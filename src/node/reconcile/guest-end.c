/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A VM is reported only when it surely ended by itself: this node's note says
 * that it was started here, no action works on it (its lock is free), and
 * libvirt, asked anew, has no such domain or one that cannot retry a
 * failed request.  The next monitor would find the same.  Only that its guest
 * has shut itself down nobody else hears: such a VM may be one that is to stay
 * off.
 *
 * A VM that somebody migrated with libvirt has not ended.  A restart would be a
 * second copy, so Pacemaker is made to probe for it, and its new node adopts
 * it.
 */
#include "config.h"
#include "base/daemon.h"
#include "base/log.h"
#include "base/runtime.h"
#include "base/strv.h"
#include "base/timeouts.h"
#include "engine/access/iscsi/gate-client.h"
#include "engine/action/postpone.h"
#include "engine/engine.h"
#include "engine/local.h"
#include "guest-end.h"
#include "pacemaker/change.h"
#include "pacemaker/cib.h"
#include "pacemaker/fail-count.h"
#include "pacemaker/placement.h"
#include "virt/remote-disks.h"
#include "virt/stall.h"
#include "virt/vm-room.h"
#include "engine/job-record.h"

#define LOOK_AFTER   (300 * QM_MS) /* for an action that has just ended it */
#define MONITOR_ENDS (2 * QM_S)
#define CALL_LIMIT   (5 * QM_S)

static bool
has_dead_gate(const qm_local *note)
{
    for (char **disk = note->disks; disk != NULL && *disk != NULL; disk++) {
        qm_gate_status status;

        if (!qm__gate_get_status(note->uuid, *disk, qm__deadline_in(CALL_LIMIT),
                                 &status, NULL))
            return true;
    }
    return false;
}

/* Its monitors resume it when the storage works again. */
static bool
waits_for_storage(qm_vm *vm, const qm_local *note)
{
    g_autofree char *full = NULL, *text = NULL;

    if (qm__vm_no_room(vm, qm__deadline_in(CALL_LIMIT), &full, NULL) &&
        full == NULL &&
        (has_dead_gate(note) ||
         !qm__vm_can_retry(vm, qm__deadline_in(CALL_LIMIT))))
        return false;
    text = g_strconcat(full != NULL ? QM_STALL_NO_SPACE : QM_STALL_IO_ERROR,
                       full, NULL);
    if (qm__stall_get(note->uuid, note->generation, NULL) == QM_GUEST_UNKNOWN)
        (void) qm__stall_set(note->uuid, note->generation, QM_GUEST_IO_ERROR,
                             text);
    return true;
}

/* libvirt's answer, not the event's word. */
static bool
has_ended(const qm_local *note, const char **ret_how)
{
    g_autoptr(qm_vm) vm = NULL;
    qm_vm_state state;

    if (!qm__vm_open(qm__config_params(NULL)->hypervisor, note->uuid,
                     qm__deadline_in(CALL_LIMIT), &vm, NULL) ||
        !qm__vm_get_state(vm, qm__deadline_in(CALL_LIMIT), &state, NULL) ||
        (state == QM_VM_IO_ERROR && waits_for_storage(vm, note)))
        return false;
    *ret_how = state == QM_VM_NONE ? "has ended" : "is paused: a disk failed";
    return state == QM_VM_NONE || state == QM_VM_IO_ERROR;
}

/* on_guest_shutdown=stop: Pacemaker stops what has ended already, and that is
 * no failure.  But hosts that are shut down ask their guests to, too. */
static bool
stays_off(const qm_local *note)
{
    g_autoptr(qm_config) config = NULL;
    g_autoptr(GError) why = NULL;

    if (!qm__cluster_config(note->resource, qm__deadline_in(CALL_LIMIT),
                            &config, &why) ||
        !qm__config_params(config)->stays_off ||
        qm__node_may_be_leaving(qm__deadline_in(2 * CALL_LIMIT)))
        return false;
    qm__notice("VM %s: its guest has shut down, and it stays off", note->name);
    if (qm__placement_stop(note->resource, qm__deadline_in(CALL_LIMIT), &why))
        return true;
    qm__warning("VM %s: %s; it is booted again", note->name, why->message);
    return false;
}

static bool
is_still_noted(const uint8_t *uuid, uint64_t generation)
{
    g_auto(qm_local) now = {0};

    return qm__local_find_vm(uuid, &now) && now.generation == generation;
}

/* Whoever has the lock ends the VM, or finds it ended.  But a monitor cannot
 * tell that the guest has shut itself down, so then it is waited for. */
static void
report_if_lost(const char *self, qm_ending ending, const qm_local *note)
{
    g_autofree char *path = qm__slot_path(note->uuid, QM_SLOT_GUEST);
    g_autofree char *handover = qm__vm_path(note->uuid, QM_HANDOVER_LOCK);
    int64_t until =
        ending == QM_END_BY_GUEST ? qm__deadline_in(MONITOR_ENDS) : 0;
    g_autoptr(qm_lock) lock = NULL, no_handover = NULL;
    g_autoptr(GError) why = NULL;
    g_auto(GStrv) postponed = qm__postponed_stops();
    qm_failure_report failure = {.resource = note->resource, .node = self};
    const char *how;

    if (qm__strv_has(postponed, note->resource)) {
        qm__reconcile_request(); /* which has it probed */
        return;
    }
    if (!qm__lock_take(path, "looking for its end", until, &lock, &why) ||
        !is_still_noted(note->uuid, note->generation) || !has_ended(note, &how))
        return;
    /* After unprotect's probe, a report would get libvirt's guest stopped. */
    if (!qm__lock_take(handover, "reporting its end", 0, &no_handover, NULL))
        return;
    g_clear_pointer(&lock, qm__lock_release);
    if (ending == QM_END_BY_GUEST && stays_off(note))
        return;
    if (!qm__local_claim_failure(note->uuid, QM_FOUND_BY_DAEMON)) {
        qm__info("VM %s %s: already reported", note->name, how);
        return;
    }
    qm__warning("VM %s %s unexpectedly: notifying Pacemaker", note->name, how);
    if (!qm__failure_report(&failure, &why))
        qm__warning("VM %s: %s; its next monitor will report it", note->name,
                    why->message);
    g_clear_pointer(&no_handover, qm__lock_release); /* it may crash again */
    qm__failure_correct_count(&failure);
}

/* No stop follows that would remove the note.  With it, this node would take
 * the domain for a leftover of its own if it is migrated back, and end it. */
static void
forget(const qm_local *note)
{
    g_autofree char *path = qm__slot_path(note->uuid, QM_SLOT_GUEST);
    g_autoptr(qm_lock) lock = NULL;
    g_autofree char *url = NULL;

    if (qm__lock_take(path, "its migration", qm__deadline_in(CALL_LIMIT), &lock,
                      NULL) &&
        is_still_noted(note->uuid, note->generation) &&
        qm__local_find(note->resource, &url, NULL) && url != NULL)
        qm__local_remove(url);
}

/* The destination may be probed first, and adopts only a released VM. */
static void
follow_migration(const qm_local *note)
{
    int64_t deadline = qm__deadline_in(3 * CALL_LIMIT);
    g_autoptr(qm_cluster) cluster = NULL;
    g_autoptr(GError) why = NULL;

    qm__warning("VM %s was migrated with libvirt: probing all nodes for it; "
                "use quickmig move instead",
                note->name);
    if (!qm__cluster_open(deadline, &cluster, &why) ||
        !qm__cluster_publish_released(cluster, note->uuid, note->generation,
                                      deadline, &why) ||
        !qm__resource_reprobe(note->resource, deadline, &why))
        qm__warning("VM %s: %s; run crm_resource --refresh -r %s", note->name,
                    why->message, note->resource);
    else
        forget(note);
}

void
qm__reconcile_guest_end(const char *self, const uint8_t *uuid, qm_ending ending)
{
    g_auto(qm_local) note = {0};

    if (ending == QM_END_UNKNOWN)
        g_usleep(LOOK_AFTER);
    if (!qm__local_find_vm(uuid, &note) || note.resource == NULL ||
        note.generation == 0)
        return; /* not ours, or stopped */
    if (ending != QM_END_MIGRATED)
        report_if_lost(self, ending, &note);
    else if (!qm__switchover_is_ours(uuid, note.generation))
        follow_migration(&note);
}
