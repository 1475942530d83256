/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What can be said of a VM while its vault is away.  The node's own
 * note of what it started stands in for the record: no note, never started
 * here in this boot.  Where libvirt does not answer, the node's processes stand
 * in for that, too.
 */
#include "config.h"
#include "base/daemon.h"
#include "base/fail.h"
#include "pacemaker/model/list.h"
#include "engine/access/iscsi/reserved.h"
#include "engine/fencing/fencing.h"
#include "virt/stall.h"
#include "stop-steps.h"
#include "engine/outage/lost-disks.h"
#include "engine/outage/libvirt-outage.h"
#include "engine/outage/share-outage.h"
#include "engine/access/iscsi/gate-client.h"

#define SEEN_FOR (60 * QM_S)

bool
qm__engine_started_here(qm_engine *e)
{
    g_auto(qm_local) note = {0};
    g_autoptr(GError) why = NULL;

    return qm__local_read(e->params.vault, &note, &why) ||
           why->code != QM_ERROR_NOT_FOUND;
}

/* A QEMU for a node that is not the owner yet starts paused, and only the
 * interrupted action would resume it. */
bool
qm__may_start_late(const qm_local *note)
{
    g_autofree char *interrupted = qm__marker_get(note->uuid);
    static const char *const starts_none[] = {"migrate_to", "precopy",
                                              "receive", NULL};

    return interrupted != NULL && note->generation != 0 &&
           !g_strv_contains(starts_none, interrupted);
}

/* A libvirt that a file server blocks is left to qm__engine_is_stalled().  A
 * process proves nothing if an interrupted action may have left it paused. */
bool
qm__engine_find_state(qm_engine *e, const qm_local *note, qm_vm_state *ret,
                      GError **error)
{
    int64_t deadline = qm__engine_call(e, qm__engine_half(e));
    g_autofree char *interrupted = qm__marker_get(note->uuid);
    g_autoptr(GError) why = NULL;
    g_autoptr(qm_mount) hung = NULL;
    bool runs;

    if (interrupted == NULL)
        deadline = MIN(deadline, qm__deadline_in(QM_LIBVIRT_BRIEFLY));
    g_clear_pointer(&e->vm, qm__vm_close);
    if (qm__vm_open(e->params.hypervisor, note->uuid, deadline, &e->vm, &why) &&
        qm__vm_get_state(e->vm, deadline, ret, &why))
        return true;
    g_clear_pointer(&e->vm, qm__vm_close);
    if (why->code == QM_ERROR_TIMEOUT)
        hung = qm__outage_of_node();
    if (hung != NULL || !qm__uri_is_local(e->params.hypervisor) ||
        !qm__vm_has_process(note->uuid, &runs, NULL) ||
        (runs ? interrupted != NULL || qm__pause_is_ours(note->uuid)
              : qm__may_start_late(note)))
        return qm__propagate(error, &why);
    *ret = runs ? QM_VM_RUNNING : QM_VM_NONE;
    if (*ret == QM_VM_RUNNING && qm__same(e->action, "monitor"))
        qm__libvirt_outage_seen(why);
    return true;
}

bool
qm__engine_ended_here(qm_engine *e)
{
    qm_vm_state state;
    g_auto(qm_local) note = {0};

    return qm__local_read(e->params.vault, &note, NULL) &&
           qm__engine_need_cluster(e, NULL) &&
           qm__engine_find_state(e, &note, &state, NULL) && state == QM_VM_NONE;
}

/* After an interrupted action a paused domain may be the source of a committed
 * save, which must never run again. */
bool
qm__guest_is_live(const uint8_t *uuid, qm_vm_state state)
{
    g_autofree char *interrupted =
        state == QM_VM_PAUSED ? qm__marker_get(uuid) : NULL;

    return state == QM_VM_RUNNING ||
           (state == QM_VM_PAUSED && interrupted == NULL &&
            !qm__pause_is_ours(uuid));
}

/* quickmigd has just waited for this storage, and a failover is due. */
bool
qm__engine_may_reach_storage(qm_engine *e, GError **error)
{
    return e->params.on_storage_loss != QM_ON_LOSS_FAILOVER ||
           !qm__loss_is_recorded(e->resource) ||
           (qm__engine_started_here(e) && !qm__engine_ended_here(e)) ||
           qm__fail(error, QM_ERROR_LOST,
                    "one of its disks is unreachable from this node");
}

static bool
gate_vouches(qm_engine *e, const qm_local *note, const char *disk,
             GError **error)
{
    qm_gate_status s;

    if (!qm__gate_get_status(note->uuid, disk, qm__engine_call(e, e->t.end), &s,
                             error))
        return false;
    qm__gate_follow_params(e, note->uuid, disk, &s);
    if (s.generation == note->generation &&
        (s.state == QM_GATE_OPEN || s.state == QM_GATE_RECONNECTING))
        return true;
    if (s.generation == 0 && s.state == QM_GATE_STANDBY)
        return true; /* of a read-only disk, which is never taken */
    return qm__fail(error, QM_ERROR_IO, "disk %s: its gate is %s", disk,
                    qm__gate_state_name(s.state));
}

static bool
holds_disks(qm_engine *e, const qm_local *note, GError **error)
{
    for (char **disk = note->disks; disk != NULL && *disk != NULL; disk++)
        if (!gate_vouches(e, note, *disk, error))
            return false;
    return qm__reserved_hold(note->uuid, qm__engine_call(e, e->t.end), error);
}

static bool
vouch(qm_engine *e, const qm_local *note, bool or_paused, GError **error)
{
    qm_vm_state state;

    (void) qm__engine_need_cluster(
        e, NULL); /* for a probe; the guest does without */
    if (!qm__engine_find_state(e, note, &state, error) ||
        !holds_disks(e, note, error))
        return false;
    if (note->generation == 0)
        return false;
    if (!or_paused || state != QM_VM_IO_ERROR)
        return or_paused ? qm__guest_is_live(note->uuid, state)
                         : state == QM_VM_RUNNING;
    /* Its vault may be on the same storage. */
    if (qm__stall_get(note->uuid, note->generation, NULL) == QM_GUEST_UNKNOWN)
        (void) qm__stall_set(note->uuid, note->generation, QM_GUEST_IO_ERROR,
                             QM_STALL_IO_ERROR);
    return true;
}

static qm_mount *
find_outage(const qm_local *note, const GError *why)
{
    qm_mount *hung = qm__share_past_outage();

    if (hung != NULL)
        return hung;
    return g_error_matches(why, QM_ERROR, QM_ERROR_TIMEOUT)
               ? qm__outage_of_node()
               : qm__outage_of_guest(note->uuid);
}

/* libvirt is left alone: each call could occupy one of its threads until the
 * server is back. */
bool
qm__engine_is_stalled(qm_engine *e, const GError *why)
{
    g_autoptr(qm_mount) hung = NULL;
    g_autofree char *text = NULL;
    g_auto(qm_local) note = {0};

    if (!qm__local_read(e->params.vault, &note, NULL))
        return false;
    if (note.generation != 0 && (hung = find_outage(&note, why)) != NULL &&
        qm__vm_started(note.uuid) != 0 && holds_disks(e, &note, NULL)) {
        text = qm__mount_outage_text(hung);
        if (qm__stall_set(note.uuid, note.generation, QM_GUEST_NO_STORAGE,
                          text)) {
            qm__engine_report(e, "storage", "%s: the VM waits here", text);
            qm__reconcile_request();
        }
    }
    return text != NULL;
}

bool
qm__engine_seen_lately(qm_engine *e)
{
    g_auto(qm_local) note = {0};

    if (!qm__local_read(e->params.vault, &note, NULL))
        return false;
    return note.disks != NULL && note.disks[0] != NULL &&
           qm__seen_ago(note.uuid) < SEEN_FOR &&
           qm__stall_get(note.uuid, note.generation, NULL) ==
               QM_GUEST_UNKNOWN &&
           !qm__engine_is_stalled(e, NULL) && vouch(e, &note, false, NULL);
}

bool
qm__engine_is_live(qm_engine *e, GError **error)
{
    g_auto(qm_local) note = {0};

    return qm__local_read(e->params.vault, &note, error) &&
           vouch(e, &note, true, error);
}

bool
qm__engine_vouched(qm_engine *e, GError **error)
{
    g_autoptr(GError) why = NULL;

    return qm__engine_is_stalled(e, NULL) || qm__engine_is_live(e, &why) ||
           qm__engine_is_stalled(e, why) ||
           (why != NULL && qm__propagate(error, &why));
}
