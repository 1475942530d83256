/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * monitor: running, surely not running, or an error.  It only looks; where
 * the VM ended by itself it also writes that down, under the VM's lock, or
 * not at all.  It also resumes a guest that another action has left paused, and
 * rolls back an interrupted save whose guest still runs.
 */
#include "config.h"
#include <inttypes.h>
#include "base/daemon.h"
#include "base/fail.h"
#include "base/log.h"
#include "engine/definition/copy-edits.h"
#include "engine/guest/health.h"
#include "engine/definition/disk-sources.h"
#include "engine/access/vault/image-readers.h"
#include "engine/job-record.h"
#include "engine/firmware/firmware.h"
#include "virt/remote-disks.h"
#include "virt/vm-crash.h"
#include "virt/vm-room.h"
#include "reclaim.h"
#include "virt/vm-states.h"
#include "engine/engine-private.h"
#include "engine/fencing/file/fencing-file.h"
#include "engine/definition/hotplug/disk-move.h"
#include "virt/stall.h"
#include "engine/outage/share-outage.h"
#include "engine/action/idle-copy.h"

#define SETTLE_TIME (3 * QM_S) /* for an action to get past a contradiction */
#define LOOK_AGAIN  (100 * QM_MS) /* meanwhile */

static void
report_pause(qm_engine *e, const char *text)
{
    if (qm__stall_set(qm__engine_uuid(e), e->record.generation,
                      QM_GUEST_IO_ERROR, text))
        qm__reconcile_request();
}

/* Storage that is full is as full on every other node, and a restart costs the
 * guest its memory: it waits here, and each look lets it try again. */
static bool
waits_for_room(qm_engine *e)
{
    g_autofree char *disks = NULL, *text = NULL;
    g_autoptr(GError) why = NULL;

    if (!qm__vm_no_room(e->vm, qm__engine_call(e, e->t.end), &disks, &why) ||
        disks == NULL || qm__files_lost_locks(e))
        return false;
    text = g_strconcat(QM_STALL_NO_SPACE, disks, NULL);
    report_pause(e, text);
    qm__engine_report(e, "disk",
                      "no space left for %s: the guest is paused, and resumes "
                      "when space is freed",
                      disks);
    if (!qm__vm_resume(e->vm, qm__engine_call(e, e->t.end), &why))
        qm__engine_report(e, "disk", "%s", why->message);
    return true;
}

/* A disk whose gate has died is repaired by the stop. */
static bool
waits_for_storage(qm_engine *e)
{
    if (!qm__disks_check(e, e->record.generation, qm__engine_call(e, e->t.end),
                         NULL) ||
        !qm__engine_retry_io(e))
        return false;
    report_pause(e, QM_STALL_IO_ERROR);
    return true;
}

/* Only the lock's holder may resume the guest.  If another action keeps the
 * lock, the guest waits for the next monitor. */
static bool
waits_for_lock(qm_engine *e)
{
    int64_t deadline = qm__engine_call(e, e->t.end);
    g_autofree char *full = NULL;

    return (qm__vm_no_room(e->vm, deadline, &full, NULL) && full != NULL) ||
           qm__vm_can_retry(e->vm, deadline);
}

/* A migration that lost its vault may have left the guest running, and told
 * Pacemaker so.  It needs no restart.  If this fails, the next monitor retries.
 */
static void
undo_save(qm_engine *e)
{
    g_autoptr(GError) why = NULL;

    if (!qm__engine_undo_save(e, &why)) {
        qm__engine_report(e, "rollback", "not possible yet: %s", why->message);
    } else if (e->record.state == QM_STATE_RUNNING) {
        qm__room_keep(qm__engine_uuid(e));
    }
}

static bool
check_running(qm_engine *e, const qm_state_row *row, bool locked,
              GError **error)
{
    if (e->record.state != QM_STATE_RUNNING) {
        if (!locked)
            return true; /* a save or restore is under way */
        if (e->record.state == QM_STATE_SAVING && row->kind == QM_VM_RUNNING &&
            !qm__switchover_is_ours(qm__engine_uuid(e), e->record.generation)) {
            undo_save(e);
            return true;
        }
        return qm__fail(
            error, QM_ERROR_IO,
            "VM %s: %s was interrupted; the next stop or start recovers it",
            qm_vault_get_info(e->vault)->name, qm_state_name(e->record.state));
    }
    if (row->monitor == QM_MONITOR_IO_ERROR &&
        (locked ? waits_for_room(e) || waits_for_storage(e)
                : waits_for_lock(e)))
        return true;
    if (row->monitor == QM_MONITOR_IO_ERROR) {
        g_autofree char *why =
            qm__disks_trouble(e, qm__engine_call(e, e->t.end));

        return qm__fail(error, QM_ERROR_IO,
                        "VM %s is paused by an I/O error: %s",
                        qm_vault_get_info(e->vault)->name,
                        why != NULL ? why : "a disk failed");
    }
    if (row->monitor == QM_MONITOR_FAILED)
        return qm__fail(error, QM_ERROR_IO, "VM %s is %s",
                        qm_vault_get_info(e->vault)->name, row->name);
    qm__stall_clear(qm__engine_uuid(e));
    /* While an action works on the VM its gates may be in any state. */
    return !locked || qm__disks_check(e, e->record.generation,
                                      qm__engine_call(e, e->t.end), error);
}

/* By its watchdog or an internal error, and not by an administrator. */
static bool
paused_itself(qm_engine *e, const qm_state_row *row)
{
    return row->kind == QM_VM_PAUSED && !e->record.suspended &&
           e->params.on_guest_crash != QM_ON_CRASH_IGNORE &&
           qm__vm_looks_crashed(e->vm, e->t.work);
}

/* A guest that cannot be resumed now keeps its memory until the next monitor.
 */
static void
check_pause(qm_engine *e, const qm_state_row *row)
{
    g_autoptr(GError) why = NULL;

    qm__engine_note_pause(e, row->kind);
    if (qm__disk_move_may_resume(qm__engine_uuid(e), NULL) &&
        !qm__engine_end_own_pause(e, row->kind, &why))
        qm__engine_report(e, "resume", "the guest is still paused: %s",
                          why->message);
}

/* What the record says is not so: write down how it ended. */
static bool
settle(qm_engine *e, GError **error)
{
    qm_decision d;

    qm__copy_commit_last(e);
    return qm__engine_acquire(e, qm__right_own, e->t.work, error) &&
           qm__engine_transition(e, QM_EVENT_PROBE, NULL, e->t.end, &d,
                                 error) &&
           (d.row->action != QM_ACTION_DESTROY ||
            qm__engine_clear(e, e->t.end, error));
}

/* It runs here, and nobody knows why.  That Pacemaker gets an error makes it
 * stop the VM everywhere: so only where it is not a copy that a probe may
 * end. */
static bool
refuse(qm_engine *e, bool probe, const qm_facts *facts, const qm_decision *d,
       GError **error)
{
    if (probe && qm__engine_end_copy(e, facts, NULL))
        return true;
    /* BUSY: the owner's own probe may be about to find the guest gone. */
    return qm__fail(error, QM_ERROR_BUSY, "VM %s: %s (%s, owner %s)",
                    qm_vault_get_info(e->vault)->name, d->row->why,
                    qm_state_name(e->record.state), e->record.owner.name);
}

/* The vault, libvirt or the cluster has failed with @error, which says nothing
 * about the guest.  Afterwards e->vm may be NULL. */
static bool
ask_node(qm_engine *e, bool *ret_running, GError **error)
{
    *ret_running = qm__engine_vouched(e, NULL);
    if (!*ret_running)
        return false;
    qm__warning("%s; the VM keeps running", (*error)->message);
    g_clear_error(error);
    return true;
}

/* One look.  BUSY: record and domain contradict each other, and that is the
 * business of an action that is under way. */
static bool
look(qm_engine *e, bool probe, bool patient, bool *ret_running, GError **error)
{
    bool locked = qm__engine_try_lock(e);
    g_autoptr(GError) why = NULL;
    const qm_state_row *row;
    qm_facts facts;
    qm_decision d;

    if (locked)
        qm__disks_kill_stale(e);
    if (!qm_vault_read_record(e->vault, &e->record, error))
        return ask_node(e, ret_running, error);
    if (!locked && qm__job_runs(qm__engine_uuid(e), QM_JOB_QUEUED_START)) {
        *ret_running = true;
        return true;
    }
    if (locked && !qm__disk_move_recover(e, &why))
        qm__engine_report(e, "move-disk", "%s", why->message);
    if ((locked && !qm__engine_reclaim(e, true, error)) ||
        !qm__vm_get_row(e->vm, qm__engine_call(e, e->t.end), &row, error) ||
        !qm__engine_facts(e, &e->record, QM_EVENT_PROBE, &facts, error))
        return qm__right_own(&e->record, e, NULL) &&
               ask_node(e, ret_running, error);
    qm_lifecycle_decide(&e->record, QM_EVENT_PROBE, &facts, &d);
    if (d.row->action == QM_ACTION_REFUSE) {
        *ret_running = false;
        return refuse(e, probe, &facts, &d, error);
    }
    if (!locked && patient && row->monitor == QM_MONITOR_IO_ERROR)
        return qm__fail(error, QM_ERROR_BUSY, "another action is in progress");
    if (facts.owner == QM_OWNER_SELF && row->monitor != QM_MONITOR_STOPPED) {
        *ret_running = true;
        if (!check_running(e, row, locked, error))
            return false;
        if (locked) {
            if (!paused_itself(e, row))
                check_pause(e, row);
            qm__firmware_watch(e);
            if (!probe)
                qm__readers_scrub_stale(e);
            if (e->record.state == QM_STATE_RUNNING && !e->record.suspended)
                qm__engine_seen(e);
        }
        return true;
    }
    if (!locked && d.write)
        return qm__fail(
            error, QM_ERROR_BUSY,
            "VM %s is %s here but has no domain, and another action is "
            "in progress",
            qm_vault_get_info(e->vault)->name, qm_state_name(e->record.state));
    if (d.write && !settle(e, error))
        return false;
    if (locked && d.row->action == QM_ACTION_DESTROY &&
        !qm__engine_clear(e, e->t.end, error))
        return false;
    *ret_running = false;
    return true;
}

/* A vault that has lost its XML, or is being deleted, is no reason to stop the
 * guest. */
static bool
runs_without_xml(qm_engine *e)
{
    return e->record.state == QM_STATE_RUNNING &&
           qm__engine_owner(e) == QM_OWNER_SELF &&
           !qm__engine_need_xml(e, NULL) && qm__engine_is_live(e, NULL);
}

bool
qm__engine_monitor(qm_engine *e, bool probe, bool *ret_running, GError **error)
{
    int64_t until = qm__deadline_in(SETTLE_TIME);

    if (probe && !qm__cluster_publish_boot(e->cluster,
                                           qm__engine_call(e, e->t.end), error))
        return false;
    *ret_running = qm__engine_is_stalled(e, NULL);
    while (!*ret_running) {
        bool patient = !qm__passed(MIN(until, e->t.work));
        g_autoptr(GError) why = NULL;

        if (look(e, probe, patient, ret_running, &why)) {
            if (*ret_running && !probe && e->vm != NULL &&
                qm__sources_are_due(e)) {
                qm__sources_watch(e);
                return qm__files_watch(e, error);
            }
            if (!*ret_running && e->lock != NULL)
                qm__idle_sync(e);
            return true;
        }
        *ret_running = qm__engine_is_stalled(e, why) || runs_without_xml(e);
        if (!*ret_running && (!g_error_matches(why, QM_ERROR, QM_ERROR_BUSY) ||
                              !patient || e->vm == NULL))
            return qm__propagate(error, &why);
        g_usleep(LOOK_AGAIN);
    }
    return true;
}
