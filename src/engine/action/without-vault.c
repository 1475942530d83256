/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What can be said and done of a VM while its vault is away.  The node's own
 * note of what it started stands in for the record: no note, never started
 * here in this boot.  Where libvirt does not answer, the node's processes stand
 * in for that, too.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/daemon.h"
#include "base/fail.h"
#include "pacemaker/model/list.h"
#include "engine/boot/shutdown.h"
#include "engine/access/iscsi/reserved.h"
#include "engine/engine-private.h"
#include "engine/fencing/fencing.h"
#include "virt/stall.h"
#include "postpone.h"
#include "engine/outage/libvirt-outage.h"
#include "engine/outage/start-failure.h"
#include "engine/outage/share-outage.h"
#include "engine/record/guest-events.h"
#include "engine/access/iscsi/gate-client.h"

#define POLL     (500 * QM_MS)
#define SEEN_FOR (60 * QM_S)

bool
qm__engine_started_here(qm_engine *e)
{
    g_auto(qm_local) note = {0};
    g_autoptr(GError) why = NULL;

    if (!qm__local_read(e->params.vault, &note, &why))
        return !g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND);
    return true;
}

static bool
connect_blind(qm_engine *e, const qm_local *note, int64_t deadline,
              GError **error)
{
    g_clear_pointer(&e->vm, qm__vm_close);
    return qm__vm_open(e->params.hypervisor, note->uuid, deadline, &e->vm,
                       error);
}

/* Can libvirt still start a guest for the @interrupted action?  A QEMU for a
 * node that is not the owner yet starts paused, and only that action would
 * resume it. */
static bool
may_start_late(const qm_local *note, const char *interrupted)
{
    static const char *const starts_none[] = {"migrate_to", "precopy",
                                              "receive", NULL};

    return interrupted != NULL && note->generation != 0 &&
           !g_strv_contains(starts_none, interrupted);
}

/* False: the processes prove nothing.  An @interrupted action may have left a
 * paused guest. */
static bool
state_by_process(const qm_engine *e, const qm_local *note,
                 const char *interrupted, qm_vm_state *ret)
{
    bool runs;

    if (!qm__uri_is_local(e->params.hypervisor) ||
        !qm__vm_has_process(note->uuid, &runs, NULL))
        return false;
    if (runs ? interrupted != NULL || qm__pause_is_ours(note->uuid)
             : may_start_late(note, interrupted))
        return false;
    *ret = runs ? QM_VM_RUNNING : QM_VM_NONE;
    return true;
}

/* Afterwards e->vm is NULL unless libvirt has answered.  A libvirt that a file
 * server blocks is left to qm__engine_is_stalled(). */
static bool
find_state(qm_engine *e, const qm_local *note, qm_vm_state *ret, GError **error)
{
    int64_t deadline = qm__engine_call(e, qm__engine_half(e));
    g_autofree char *interrupted = qm__marker_get(note->uuid);
    g_autoptr(GError) why = NULL;
    g_autoptr(qm_mount) hung = NULL;

    if (interrupted == NULL)
        deadline = MIN(deadline, qm__deadline_in(QM_LIBVIRT_BRIEFLY));
    if (connect_blind(e, note, deadline, &why) &&
        qm__vm_get_state(e->vm, deadline, ret, &why))
        return true;
    g_clear_pointer(&e->vm, qm__vm_close);
    if (why->code == QM_ERROR_TIMEOUT)
        hung = qm__outage_of_node();
    if (hung != NULL || !state_by_process(e, note, interrupted, ret))
        return qm__propagate(error, &why);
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
           find_state(e, &note, &state, NULL) && state == QM_VM_NONE;
}

/* Running, or paused by an administrator.  After an interrupted action a paused
 * domain may be the source of a committed save, which must never run again. */
static bool
is_live(const uint8_t *uuid, qm_vm_state state)
{
    g_autofree char *interrupted =
        state == QM_VM_PAUSED ? qm__marker_get(uuid) : NULL;

    return state == QM_VM_RUNNING ||
           (state == QM_VM_PAUSED && interrupted == NULL &&
            !qm__pause_is_ours(uuid));
}

/* The guest's memory is lost; its file systems need not be. */
static bool
ask_guest(qm_engine *e, const uint8_t *uuid, GError **error)
{
    g_autoptr(GError) why = NULL;
    qm_vm_state state;

    if (e->params.stop_action == QM_STOP_POWEROFF)
        return true;
    if (qm__vm_get_state(e->vm, qm__engine_call(e, e->t.fallback), &state,
                         &why) &&
        (!is_live(uuid, state) || qm__engine_ask_off(e, uuid, false, &why)))
        return true;
    qm__engine_report(e, "stop", "the guest did not shut down (%s)",
                      why->message);
    return qm__stop_may_lose_memory(e, error);
}

/* Its stop cannot be postponed, and a failed one gets the node fenced.  So it
 * waits for libvirt as long as it can. */
static bool
leaves_without_libvirt(qm_engine *e, const uint8_t *uuid)
{
    bool leaving;

    if (!e->scheduled ||
        !qm__cluster_shutting_down(e->cluster, qm__engine_call(e, e->t.end),
                                   &leaving, NULL) ||
        !leaving)
        return false;
    while (!qm__libvirt_answers(e->params.hypervisor, uuid,
                                qm__engine_call(e, qm__engine_half(e)), NULL)) {
        if (!qm__engine_is_patient(e))
            return true;
        g_usleep(POLL);
    }
    return false;
}

/* A power-off needs no libvirt, and neither does a QEMU that has ended. */
static bool
end_guest(qm_engine *e, const qm_local *note, GError **error)
{
    qm_kill_reason reason = e->params.stop_action == QM_STOP_POWEROFF
                                ? QM_KILL_REQUESTED
                                : QM_KILL_NO_STOP;
    g_autofree char *interrupted = qm__marker_get(note->uuid);
    qm_vm_state state;

    (void) find_state(e, note, &state, NULL); /* e->vm is the result */
    if (e->vm == NULL) {
        if ((reason == QM_KILL_REQUESTED ||
             leaves_without_libvirt(e, note->uuid)) &&
            qm__vm_kill(note->uuid, reason) > 0)
            qm__engine_report(e, "destroy", "QEMU killed without libvirt: %s",
                              qm__kill_reason_text(reason));
        if (state_by_process(e, note, interrupted, &state) &&
            state == QM_VM_NONE)
            return true;
    }
    return connect_blind(e, note, qm__engine_call(e, e->t.end), error) &&
           ask_guest(e, note->uuid, error) &&
           qm__engine_destroy(e, note->uuid, reason, e->t.end, error);
}

static bool
end_blind(qm_engine *e, const qm_local *note, GError **error)
{
    qm_gate_status gate;

    if (!end_guest(e, note, error))
        return false;
    for (char **disk = note->disks; disk != NULL && *disk != NULL; disk++) {
        if (qm__gate_poll(note->uuid, *disk, qm__engine_call(e, e->t.end),
                          &gate, NULL) &&
            gate.state == QM_GATE_FENCED)
            qm__address_forget(e->params.vault);
        if (!qm__gate_stop(note->uuid, *disk, qm__engine_call(e, e->t.end),
                           error))
            return false;
    }
    return true;
}

static bool
stop_noted(qm_engine *e, const qm_local *note, GError **error)
{
    bool healthy = qm__vm_started(note->uuid) != 0 &&
                   qm__local_failure_age(note->uuid) == 0;

    if (!qm__engine_lock_vm(e, note->uuid, QM_BY_START_OR_STOP, e->t.fallback,
                            error) ||
        !qm__engine_need_cluster(e, error) || !end_blind(e, note, error))
        return false;
    /* A guessed generation must not be released: it may be used later. */
    if (note->generation == 0) {
        qm__engine_start_unsettled(e);
        qm__local_remove(e->params.vault);
        return true;
    }
    if (!qm__cluster_publish_released(e->cluster, note->uuid, note->generation,
                                      qm__engine_call(e, e->t.end), error))
        return false;
    if (healthy)
        qm__engine_record_blind_stop(e, note->generation);
    qm__engine_report(e, "stop",
                      "stopped without its vault; released generation %" PRIu64,
                      note->generation);
    qm__local_remove(e->params.vault);
    return true;
}

bool
qm__engine_stop_blind(qm_engine *e, GError **error)
{
    g_auto(qm_local) note = {0};
    g_autoptr(GError) why = NULL;

    if (!qm__local_read(e->params.vault, &note, &why)) {
        if (g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND))
            return true;
        return qm__propagate(error, &why);
    }
    return qm__stop_may_lose_memory(e, error) &&
           (stop_noted(e, &note, error) || qm__stop_failed(e, error));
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
    if (!find_state(e, note, &state, error) || !holds_disks(e, note, error))
        return false;
    if (note->generation == 0)
        return false;
    if (!or_paused || state != QM_VM_IO_ERROR)
        return or_paused ? is_live(note->uuid, state) : state == QM_VM_RUNNING;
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

    if (!qm__local_read(e->params.vault, &note, error))
        return false;
    return vouch(e, &note, true, error);
}

bool
qm__engine_vouched(qm_engine *e, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (qm__engine_is_stalled(e, NULL) || qm__engine_is_live(e, &why) ||
        qm__engine_is_stalled(e, why))
        return true;
    if (why != NULL)
        g_propagate_error(error, g_steal_pointer(&why));
    return false;
}
