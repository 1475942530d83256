/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * start and migrate_from: run the VM here, by restore or by cold boot.  The
 * interlock stands first: what another node owns is left alone unless that
 * node surely is gone.
 */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "base/patience.h"
#include "base/refuse.h"
#include "base/cause.h"
#include "base/crash.h"
#include "engine/access/file/nfs-unblock.h"
#include "engine/definition/disk-sources.h"
#include "engine/migrate/queue-wait.h"
#include "engine/firmware/firmware.h"
#include "engine/boot/admission.h"
#include "engine/boot/watermark.h"
#include "engine/record/crash-loop.h"
#include "engine/record/guest-events.h"
#include "reclaim.h"
#include "engine/state/stop-request.h"
#include "engine/engine-private.h"
#include "engine/migrate/direct/switchover.h"
#include "engine/definition/hotplug/disk-move.h"
#include "engine/give-way.h"
#include "engine/job-record.h"
#include "engine/action/idle-copy.h"
#include "pacemaker/node-keys.h"
#include "engine/access/vault/image-secret.h"

#define MAX_ROUNDS 8

/* The right of a starter, asked with the record as it is. */
static bool
right_to_start(const qm_record *record, void *engine, GError **error)
{
    qm_engine *e = engine;
    g_autofree char *why = NULL;
    bool gone, quorate;

    if (qm_lifecycle_owner(record, qm__cluster_self(e->cluster), false) !=
        QM_OWNER_ALIVE)
        return true;
    if (!qm__engine_owner_gone(e, record, false, &gone, &why, error) ||
        !qm__cluster_quorate(e->cluster, &quorate, error))
        return false;
    if (gone && quorate)
        return true;
    return qm__refuse(error, "%s; VM %s is %s on %s",
                      gone ? "this partition has no quorum" : why,
                      qm_vault_get_info(e->vault)->name,
                      qm_state_name(record->state), record->owner.name);
}

/* Fencing can finish before corosync drops the node: wait before refusing. */
static bool
wait_for_owner(qm_engine *e, GError **error)
{
    g_autofree char *why = NULL;
    bool gone;

    if (qm__engine_owner(e) != QM_OWNER_ALIVE)
        return true;
    if (!qm__engine_owner_gone(e, &e->record, true, &gone, &why, error))
        return false;
    qm__engine_report(e, "owner", "%s", why);
    return true; /* right_to_start() decides */
}

/* RUNNING here, domain running, gates open, waiting to be, or to be started
 * anew: done. */
static bool
is_running_here(qm_engine *e, bool *ret_running, GError **error)
{
    qm_vm_state state;

    *ret_running = false;
    if (e->record.state != QM_STATE_RUNNING ||
        qm__engine_owner(e) != QM_OWNER_SELF)
        return true;
    if (!qm__disk_move_recover(e, error) || !qm__engine_state(e, &state, error))
        return false;
    if (state == QM_VM_PAUSED && e->record.suspended)
        qm__engine_report(e, "start",
                          "the guest was paused outside quickmig and stays "
                          "paused: virsh resume");
    else if (state != QM_VM_RUNNING)
        return true;
    if (!qm__disks_mend(e, qm__engine_storage(e), error))
        return false;
    *ret_running = true;
    return true;
}

/* Of a guest that is to stay paused QEMU makes a new saved state only after it
 * has run. */
static bool
resume_here(qm_engine *e, GError **error)
{
    if (!qm__disks_mend(e, qm__engine_storage(e), error) ||
        !qm__engine_resume_when_unlocked(e, error))
        return false;
    qm__engine_pause_ended(e);
    return qm__engine_pause_again(e, error);
}

/* For the record: "restore on n2: …". */
static char *
failure(const qm_engine *e, qm_cause cause, const GError *why)
{
    return g_strdup_printf("%s%s: %s", qm__cause_text(cause),
                           qm__cluster_self(e->cluster)->name,
                           qm__engine_reason(why));
}

/* A restore that failed through the image itself will fail everywhere: the
 * policy decides at once.  A state that QEMU refuses is left to another node
 * while there are attempts.  What this node lacks another one may have: that is
 * noted, and never counted. */
static bool
restore_failed(qm_engine *e, uint64_t image_id, qm_fault fault, GError *why,
               GError **error)
{
    g_autofree char *cause = failure(e, QM_CAUSE_RESTORE_FAILED, why);
    qm_figures figures = {.cause = cause,
                          .image_id = image_id,
                          .uncounted = fault == QM_FAULT_HOST};
    g_autoptr(GError) also = NULL;

    qm__engine_report(e, "restore", "failed: %s", why->message);
    if (fault == QM_FAULT_OTHER)
        return qm__propagate(error, &why);
    do {
        if (!qm__engine_transition(e, QM_EVENT_RESTORE_FAILED, &figures,
                                   e->t.end, NULL, &also)) {
            g_propagate_prefixed_error(error, why, "(also: %s) ",
                                       also->message);
            return false;
        }
    } while (fault == QM_FAULT_IMAGE &&
             e->record.failed_restores < e->params.restore_attempts);
    if (fault == QM_FAULT_HOST) {
        g_set_error(error, QM_ERROR, why->code, "%s; its saved state is kept",
                    cause);
        g_error_free(why);
        return false;
    }
    if (e->record.failed_restores < e->params.restore_attempts) {
        g_propagate_prefixed_error(
            error, why,
            "restore failed, attempt %u of %u: ", e->record.failed_restores,
            e->params.restore_attempts);
        return false;
    }
    g_error_free(why);
    return true; /* decide again: boot or refuse */
}

/* The next node boots it.  Should none be able to, the record says why. */
static bool
boot_failed(qm_engine *e, GError *why, GError **error)
{
    g_autofree char *cause = failure(e, QM_CAUSE_BOOT_FAILED, why);
    qm_figures figures = {.cause = cause};
    g_autoptr(GError) also = NULL;

    if (qm__engine_fault(why) == QM_FAULT_HOST &&
        (!qm__early_drop(e, &also) || !qm__engine_clear(e, e->t.end, &also) ||
         !qm__engine_transition(e, QM_EVENT_POWERED_OFF, &figures, e->t.end,
                                NULL, &also)))
        qm__engine_report(e, "boot", "%s", also->message);
    /* The record stays for stop to settle; the history must not say "booted".
     */
    if (qm__engine_fault(why) != QM_FAULT_HOST && !qm__is_lost(why) &&
        !qm__vault_amend(e->vault, qm__cluster_self(e->cluster), &e->record,
                         cause, &also))
        qm__engine_report(e, "boot", "%s", also->message);
    return qm__propagate(error, &why);
}

/* Does what the table says.  @ret_settled: false: decide again. */
static bool
carry_out(qm_engine *e, const qm_decision *d, bool *ret_settled, GError **error)
{
    uint64_t image_id = e->record.image_id;
    GError *why = NULL;
    qm_fault fault = QM_FAULT_OTHER;

    *ret_settled = true;
    if (e->start.early != NULL && d->row->action != QM_ACTION_COLD_BOOT) {
        *ret_settled = false; /* it is in the way; then decide again */
        return qm__early_drop(e, error);
    }
    switch (d->row->action) {
    case QM_ACTION_COLD_BOOT:
        qm__firmware_boots(e);
        return qm__engine_note(e, e->record.generation, error) &&
               (qm__engine_boot(e, &why) || boot_failed(e, why, error));
    case QM_ACTION_RESTORE:
        if (qm__engine_restore(e, &fault, &why))
            return qm__engine_note(e, e->record.generation, error);
        *ret_settled = false;
        return restore_failed(e, image_id, fault, why, error);
    case QM_ACTION_RESUME:
        return resume_here(e, error);
    case QM_ACTION_OPEN_GATES:
        return qm__disks_mend(e, qm__engine_storage(e), error);
    default:
        *ret_settled = false;
        return true;
    }
}

/* What has to be sound before the record says that the VM is ours. */
static bool
prepare(qm_engine *e, bool boot, GError **error)
{
    g_autofree char *xml = NULL; /* e->start.fitted is what is wanted of it */

    qm__room_keep(qm__engine_uuid(e));
    if (!qm__sources_may_start(e, boot, error))
        return false;
    /* Leftovers go before the record says that this node boots it. */
    if (!(boot && qm__early_usable(e)) &&
        (!qm__early_drop(e, error) || !qm__engine_clear(e, e->t.end, error) ||
         !qm__engine_need_xml(e, error) || !qm__engine_note(e, 0, error) ||
         !qm__disks_need_notes(e, error) ||
         !qm__firmware_fetch(e, boot, error) ||
         !qm__disks_standby(e, qm__engine_storage(e), error)))
        return false;
    if (!qm__disks_check_identity(e, qm__engine_call(e, e->t.end), error))
        return false;
    qm__disks_note_identity(e);
    return !boot || e->start.early != NULL ||
           qm__engine_boot_xml(e, &xml, error);
}

/* What a boot had to change is known before the record says that it runs. */
static bool
take(qm_engine *e, qm_decision *d, GError **error)
{
    bool boot = d->row->action == QM_ACTION_COLD_BOOT;
    g_autofree char *lost =
        e->record.state == QM_STATE_RUNNING &&
                e->record.owner.id != qm__cluster_self(e->cluster)->id
            ? g_strdup_printf("%s (%s)", d->row->why, e->record.owner.name)
            : NULL;
    const char *why = !boot ? NULL
                      : e->start.firmware_doubt != NULL
                          ? e->start.firmware_doubt
                          : lost;
    g_autofree char *cause =
        boot ? qm__engine_fitted_cause(e, why != NULL ? why : d->row->why)
             : NULL;
    qm_figures figures = {.cause = cause != NULL ? cause : why};

    if (boot && e->start.early != NULL)
        qm__engine_pause_ours(e);
    if (qm__engine_transition(e, QM_EVENT_START, &figures, e->t.end, d, error))
        return true;
    if (d->row->action == QM_ACTION_REFUSE && e->record.state == QM_STATE_SAVED)
        g_prefix_error(error, "%s; ", e->record.cause);
    return false;
}

static bool
run_here(qm_engine *e, GError **error)
{
    for (int i = 0; i < MAX_ROUNDS; i++) {
        qm_decision d;
        qm_facts facts;
        bool settled;

        if (!qm__engine_facts(e, &e->record, QM_EVENT_START, &facts, error))
            return false;
        qm_lifecycle_decide(&e->record, QM_EVENT_START, &facts, &d);
        if ((d.row->action == QM_ACTION_COLD_BOOT ||
             d.row->action == QM_ACTION_RESTORE) &&
            !prepare(e, d.row->action == QM_ACTION_COLD_BOOT, error))
            return false;
        if (!take(e, &d, error) || !carry_out(e, &d, &settled, error))
            return false;
        if (settled)
            return true;
    }
    return qm__fail(error, QM_ERROR_INTERNAL,
                    "VM %s: its record never reaches a stable state: this is a "
                    "bug, please report it",
                    qm_vault_get_info(e->vault)->name);
}

/* Storage that went away in the middle: what was begun is settled by deciding
 * anew, by the record as it is then. */
static bool
run_patiently(qm_engine *e, GError **error)
{
    GError *why = NULL;

    while (!run_here(e, &why)) {
        g_autoptr(GError) also = NULL;

        if (!qm__is_lost(why) || qm__passed(e->t.storage) ||
            qm__patience_has_ended())
            return qm__propagate(error, &why);
        qm__engine_report(e, "start", "%s; trying again", why->message);
        if (!qm__early_drop(e, &also) ||
            !qm__engine_acquire(e, right_to_start, qm__engine_storage(e),
                                &also)) {
            g_propagate_prefixed_error(error, why, "(also: %s) ",
                                       also->message);
            return false;
        }
        g_clear_error(&why);
    }
    return true;
}

/* The reason for failing counts; of what is left behind, stop takes care.
 * @untouched: nothing was written. */
static bool
give_up(qm_engine *e, bool untouched)
{
    g_autoptr(GError) why = NULL;
    bool begun = e->start.early != NULL;

    if (!qm__early_drop(e, &why))
        qm__engine_report(e, "start", "cleanup failed: %s", why->message);
    else if (begun && untouched)
        qm__local_remove(qm_vault_get_url(e->vault));
    return false;
}

/* A failed node's file lock lasts until its lease expires, if that cannot be
 * ended.  No other node could start the VM sooner. */
static bool
acquire_vault(qm_engine *e, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (qm__engine_acquire(e, right_to_start, qm__engine_storage(e), &why))
        return true;
    if (e->start.locked_out)
        return qm__engine_acquire(e, right_to_start, e->t.work, error);
    return qm__propagate(error, &why);
}

/* A boot copies nothing. */
static bool
has_turn(qm_engine *e, GError **error)
{
    return e->record.state == QM_STATE_OFF ||
           e->record.state == QM_STATE_RUNNING ||
           qm__engine_take_turn(e, e->record.image_length, e->t.work, error);
}

/* @migrating: the source has just written the record, and the guest is paused.
 */
static bool
start_locked(qm_engine *e, bool migrating, GError **error)
{
    bool running;

    if (!qm_vault_read_record(e->vault, &e->record, error) ||
        (!migrating && !qm__engine_reclaim(e, false, error)) ||
        !is_running_here(e, &running, error))
        return false;
    e->start.found = running;
    if (running)
        return true;
    if (e->job.kind != QM_JOB_QUEUED_START)
        qm__job_enter(e, migrating ? QM_JOB_MIGRATE_FROM : QM_JOB_START);
    if (!qm__crash_loop_check(e, error) || !has_turn(e, error) ||
        !qm__engine_admit(e, error))
        return false;
    if (qm__idle_exists(qm__engine_uuid(e))) {
        qm__idle_sync(e);
        qm__idle_withdraw(e);
    }
    qm__early_begin(e);
    qm__engine_need_fencing(e);
    if (!wait_for_owner(e, error) || !acquire_vault(e, error))
        return give_up(e, true);
    if (!migrating)
        qm__engine_unblock_disks(e);
    return ((migrating || qm__watermark_check(e, error)) &&
            run_patiently(e, error)) ||
           give_up(e, false);
}

/* An action that was killed may have left a note that it never owned the VM:
 * while the vault is away, monitors and stop go by that.  Nobody has to wait
 * for the guest's agent. */
static void
end(qm_engine *e)
{
    g_autoptr(GError) why = NULL;

    if (qm__engine_need_xml(e, NULL))
        (void) qm__engine_note(e, e->record.generation, NULL);
    qm__watermark_raise(e);
    if (!qm__engine_record_secret(e, &why))
        qm__engine_report(e, "secret", "not recorded: %s", why->message);
    qm__engine_time_vault(e);
    qm__engine_done(e);
    qm__note_remove(qm__engine_uuid(e), QM_NOTE_ARRIVING);
    qm__engine_end_turn(e);
    qm__sources_watch(e);
    g_clear_pointer(&e->lock, qm__lock_release);
    qm__engine_set_clock(e);
    /* An upgrade causes no probe, and the stop may find no CIB. */
    (void) qm__node_key_refresh(qm__cluster_self(e->cluster)->name, true,
                                qm__engine_call(e, e->t.work), NULL);
}

/* After an aborted transition Pacemaker may call start instead of migrate_from.
 * The worker is then about to resume the paused guest. */
static bool
is_arriving(qm_engine *e)
{
    g_autofree char *marker = qm__marker_get(qm__engine_uuid(e));
    qm_record r;

    if (!qm__job_is_recorded(qm__engine_uuid(e)))
        return false;
    return g_strcmp0(marker, "receive") == 0 ||
           (qm_vault_read_record(e->vault, &r, NULL) &&
            (r.state == QM_STATE_RESTORING ? r.owner.id : r.target.id) ==
                qm__cluster_self(e->cluster)->id &&
            r.state != QM_STATE_SAVING);
}

bool
qm__engine_start(qm_engine *e, GError **error)
{
    if (!qm__engine_lock(e, is_arriving(e) ? QM_BY_OTHER : QM_BY_START_OR_STOP,
                         e->t.work, error) ||
        !qm__engine_mark(e, error) || !start_locked(e, false, error))
        return false;
    end(e);
    return true;
}

bool
qm__engine_migrate_from(qm_engine *e, GError **error)
{
    qm_owner owner;

    if (!qm__engine_lock(e, QM_BY_OTHER, e->t.work, error) ||
        !qm__engine_mark(e, error) ||
        !qm_vault_read_record(e->vault, &e->record, error) ||
        !qm__switchover_recover(e, true, error))
        return false;
    owner = qm__engine_owner(e);
    if (e->record.state != QM_STATE_SAVED && owner != QM_OWNER_SELF)
        return qm__refuse(
            error, "VM %s is %s, owner %s: it was not saved for this node",
            qm_vault_get_info(e->vault)->name, qm_state_name(e->record.state),
            e->record.owner.name);
    if (!start_locked(e, true, error))
        return false;
    if (e->start.restored)
        qm__engine_record_arrival(e);
    end(e);
    return true;
}
