/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What a stop does to the guest and its record.  No step falls back to another:
 * it reports its failure, and the table decides.
 */
#include "config.h"
#include <inttypes.h>
#include <uuid/uuid.h>
#include "base/cause.h"
#include "base/crash.h"
#include "base/fail.h"
#include "engine/access/iscsi/gate-client.h"
#include "engine/boot/watermark.h"
#include "engine/data/image-stamps.h"
#include "engine/definition/copy-edits.h"
#include "engine/definition/disk-sources.h"
#include "engine/definition/hotplug/disk-move.h"
#include "engine/give-way.h"
#include "engine/guest/health.h"
#include "engine/guest/libvirt-jobs.h"
#include "engine/integrity/disk-fingerprints.h"
#include "engine/integrity/shared-disks.h"
#include "engine/migrate/direct/switchover.h"
#include "engine/migrate/queue-wait.h"
#include "engine/migrate/refusal.h"
#include "engine/outage/start-failure.h"
#include "engine/record/guest-events.h"
#include "engine/state/stop-request.h"
#include "postpone.h"
#include "reclaim.h"
#include "stop-steps.h"
#include "storage/scsi/reservation.h"
#include "vault/vault-address.h"
#include "virt/health.h"
#include "virt/vm-states.h"

#define SAVES_MAX 6         /* that fail although nothing is in their way */
#define SLOW_RATE 100000000 /* bytes/s: what a save is thought to make */

bool
qm__stop_has_qemu(const qm_stopping *s)
{
    bool runs;

    return uuid_is_null(s->vm.uuid) ||
           !qm__uri_is_local(s->e->params.hypervisor) ||
           !qm__vm_has_process(s->vm.uuid, &runs, NULL) || runs;
}

static bool
finish(qm_stopping *s)
{
    qm_engine *e = s->e;

    qm__engine_end_turn(e); /* other VMs need not wait for the fingerprint */
    qm__fingerprint_store(e);
    qm__stamps_seal(e);
    qm__watermark_raise(e);
    qm__engine_done(e);
    qm__local_remove(qm_vault_get_url(e->vault));
    QM_CRASH_POINT("note-removed");
    s->done = true;
    return true;
}

/* --- taking the vault ---------------------------------------------------- */

/* An unhealthy guest would hang again after a restore, and does not hold up a
 * failover. */
static bool
hold(qm_stopping *s)
{
    qm_engine *e = s->e;
    const qm_state_row *row;
    qm_health health;

    s->requested = qm__stop_request_apply(e);
    qm__stop_keep_arrival(e);
    qm__sources_settle(e);
    qm__engine_reserve_teardown(e); /* it may have grown since its start */
    qm__health_read(s->vm.uuid, e->record.generation, &health);
    s->facts |= QM_IS_HELD;
    s->expendable = false;
    if (e->params.stop_action == QM_STOP_POWEROFF)
        return true;
    if (qm__engine_find_crash(e) != QM_GUEST_UNKNOWN ||
        (qm__vm_get_row(e->vm, qm__engine_call(e, e->t.work), &row, NULL) &&
         row->stop == QM_ON_STOP_POWER_OFF) ||
        !qm__disk_move_may_resume(s->vm.uuid, NULL))
        s->facts |= QM_IS_DOOMED;
    else if (health.failed)
        qm__engine_report(
            e, "stop", "the guest failed its health checks: it is not saved");
    if (health.failed || (s->facts & QM_IS_DOOMED))
        s->reason = QM_KILL_FAILED;
    e->job.postpone = qm__stop_give_way;
    qm__job_enter(e, s->reason == QM_KILL_FAILED ? QM_JOB_ACTION : QM_JOB_STOP);
    if (!s->declined &&
        (health.failed || e->params.stop_action != QM_STOP_SAVE ||
         qm__stop_prefers_shutdown(e) || qm__refusal_precedes_stop(e)))
        s->facts = (s->facts | QM_IS_SHUTDOWN) & ~QM_IS_SAVABLE;
    return true;
}

/* The domain goes before the record says that it may be started elsewhere. */
static bool
settle(qm_stopping *s, GError **error)
{
    qm_engine *e = s->e;
    bool paused_by_us =
        e->record.state == QM_STATE_SAVING && !e->record.suspended;
    qm_facts facts;
    qm_decision d;

    if (s->ended != NULL && qm__engine_owner(e) == QM_OWNER_SELF)
        return qm__engine_destroy(e, s->vm.uuid, s->reason, e->t.end, error) &&
               qm__stop_record(s, error);
    qm__copy_commit_last(e);
    if (!qm__engine_facts(e, &e->record, QM_EVENT_STOP, &facts, error))
        return false;
    qm_lifecycle_decide(&e->record, QM_EVENT_STOP, &facts, &d);
    /* Only this record may know that the interrupted save has paused it. */
    if (d.row->action == QM_ACTION_POWER_DOWN &&
        e->record.state == QM_STATE_SAVING)
        (void) qm__engine_pause_begins(e);
    if ((d.row->action == QM_ACTION_DESTROY_FIRST &&
         !qm__engine_clear(e, e->t.end, error)) ||
        !qm__engine_transition(e, QM_EVENT_STOP, NULL, qm__engine_storage(e),
                               &d, error))
        return false;
    if (d.row->action == QM_ACTION_POWER_DOWN) {
        if (paused_by_us && !qm__pause_is_ours(s->vm.uuid)) /* /run was full */
            (void) qm__engine_unpause(e, NULL); /* it may be running */
        return hold(s);
    }
    s->expendable = true;
    return qm__engine_clear(e, e->t.end, error) && finish(s);
}

/* Believing OFF or SAVED needs a barrier when an action of this node was cut
 * off: a write of it may still be on its way. */
static bool
needs_barrier(qm_engine *e, bool *ret_needs, GError **error)
{
    g_autofree char *marker = qm__marker_get(qm__engine_uuid(e));
    uint64_t holder;

    *ret_needs = qm__right_own(&e->record, e, NULL);
    if (qm__engine_owner(e) != QM_OWNER_NOBODY || marker != NULL)
        return true;
    if (!qm_vault_read_holder(e->vault, &holder, error))
        return false;
    *ret_needs = holder != 0 && qm__key_is_ours(holder) &&
                 qm__key_node(holder) == qm__cluster_self(e->cluster)->id;
    return true;
}

/* A QEMU that libvirt has lost can be neither saved nor asked to shut down. */
static bool
end_unknown(qm_engine *e, GError **error)
{
    g_autoptr(GError) why = NULL;
    qm_vm_state state;

    if (qm__engine_state(e, &state, &why) ||
        !g_error_matches(why, QM_ERROR, QM_ERROR_MISMATCH))
        return true;
    qm__engine_report(e, "stop", "%s: killing it", why->message);
    return qm__engine_destroy(e, qm__engine_uuid(e), QM_KILL_NO_STOP, e->t.end,
                              error);
}

/* A guest that has arrived directly is the only copy while its source's commit
 * hangs. */
static bool
may_drop_arrival(qm_engine *e, GError **error)
{
    qm_switchover_guest guest;
    bool member;

    if (e->record.state != QM_STATE_SAVING || !qm__vault_has_lock(e->vault) ||
        e->record.target.id != qm__cluster_self(e->cluster)->id ||
        !qm__switchover_see_guest(e, &guest, NULL) ||
        guest != QM_GUEST_PAUSED ||
        !qm__cluster_is_member(e->cluster, e->record.owner.id, &member, NULL) ||
        !member)
        return true;
    e->start.locked_out = qm__vault_is_locked(e->params.vault);
    return !e->start.locked_out ||
           qm__fail(error, QM_ERROR_BUSY, "%s has not committed its migration",
                    e->record.owner.name);
}

/* The stop sets no marker of its own: that of an action that was cut off counts
 * until the stop has settled it.  No worker loads an image of this node's own
 * guest, so that one needs no tombstone, and no space in /run. */
static bool
take_vault(qm_stopping *s, GError **error)
{
    qm_engine *e = s->e;
    bool barrier;

    /* The guest's memory is worth all the time but what it takes to end it. */
    e->t.storage = e->t.work;
    if (!qm__engine_lock(e, QM_BY_START_OR_STOP, e->t.fallback, error))
        return false;
    qm__room_use(s->vm.uuid);
    if (!end_unknown(e, error) || !qm__engine_read_record(e, error) ||
        !qm__engine_reclaim(e, false, error) || !may_drop_arrival(e, error))
        return false;
    s->expendable =
        qm__engine_owner(e) != QM_OWNER_SELF || qm__engine_is_saved(e);
    if (!qm__tombstone_set(s->vm.uuid, e->record.image_id, error) &&
        s->expendable)
        return false;
    g_clear_error(error);
    if (!needs_barrier(e, &barrier, error))
        return false;
    QM_CRASH_POINT("tombstoned");
    if (!barrier)
        return qm__engine_clear(e, e->t.end, error) && finish(s);
    return qm__engine_acquire(e, qm__right_own, qm__engine_storage(e), error) &&
           settle(s, error);
}

static bool
is_damage(const GError *why)
{
    return why->code == QM_ERROR_CORRUPT || why->code == QM_ERROR_FORMAT ||
           why->code == QM_ERROR_MISMATCH || why->code == QM_ERROR_INVALID ||
           why->code == QM_ERROR_REFUSED || why->code == QM_ERROR_KEY;
}

/* Storage that answers without a vault will not have one a minute later, nor
 * will Pacemaker mount it meanwhile.  But a LUN may be missing while its target
 * starts, which matters if there is memory to save. */
static bool
is_gone(const qm_engine *e, const GError *why)
{
    return e->unmounted || why->code == QM_ERROR_UNFORMATTED ||
           (why->code == QM_ERROR_NOT_FOUND &&
            (e->params.stop_action != QM_STOP_SAVE ||
             qm__vault_has_path(e->params.vault)));
}

bool
qm__stop_open(qm_stopping *s, GError **error)
{
    qm_engine *e = s->e;
    bool ok;

    s->facts |= QM_IS_OPENED;
    s->obstacle = QM_OBSTACLE_NONE;
    /* The failover for which that start gave way may wait for this stop. */
    if (qm__start_has_just_failed(e))
        qm__job_enter(e, QM_JOB_STOP_AFTER_FAILURE);
    ok = qm__engine_may_reach_storage(e, error) && qm__engine_open(e, error);
    qm__job_enter(e, QM_JOB_ACTION);
    if (!ok) {
        s->lasting = is_gone(e, *error);
        return false;
    }
    s->opened = true;
    uuid_copy(s->vm.uuid, qm__engine_uuid(e));
    s->done = !qm__engine_is_own_vm(e, NULL);
    if (s->done || take_vault(s, error))
        return true;
    s->lasting = is_damage(*error) || is_gone(e, *error);
    return false;
}

/* --- saving -------------------------------------------------------------- */

/* As far as is known. */
static uint64_t
save_size(qm_engine *e)
{
    uint64_t last = qm__engine_last_bytes(e);
    uint64_t memory = qm__engine_need_xml(e, NULL) ? e->dom->memory : last;

    return last > 0 ? MIN(memory, last) : memory;
}

int64_t
qm__stop_save_time(qm_engine *e)
{
    uint64_t rate = qm__engine_rate(e);

    return qm__transfer_time(save_size(e), rate > 0 ? rate : SLOW_RATE);
}

/* A guest whose save will not end in time, or whose turn will not come, has all
 * the time to shut down.  Without the rate of a former save, it is tried. */
static bool
may_save(qm_engine *e, int64_t need, GError **error)
{
    int64_t have = qm__remaining(e->t.work);

    if (qm__engine_rate(e) == 0 || e->dom == NULL || need <= have)
        return qm__engine_take_turn(e, save_size(e), e->t.work, error);
    return qm__fail(error, QM_ERROR_TIMEOUT,
                    "a save would need about %" PRIi64 " s and there are "
                    "%" PRIi64 " s; raise the stop timeout to %" PRIi64 " s",
                    need / QM_S, have / QM_S,
                    (2 * need + e->t.teardown) / QM_S + 30);
}

/* A guest whose storage has to move stands still for long enough, so at first
 * it keeps running while its memory is copied.  Any other save may last, and a
 * disk may change meanwhile.  Then the memory is useless, so it must not hold
 * the only copy of what the guest has written. */
bool
qm__stop_save(qm_stopping *s, GError **error)
{
    qm_engine *e = s->e;
    int64_t need = qm__stop_save_time(e), until, ahead;
    bool paused;

    s->lasting = !may_save(e, need, error);
    if (s->lasting)
        return false;
    until = qm__timeouts_save(&e->t, e->began,
                              e->params.shutdown_timeout_s * QM_S, need);
    ahead = qm__timeouts_ahead(until, need);
    e->save.plain_stop =
        ahead > 0 &&
        (qm__stop_cause(e) != QM_STOP_BY_CLUSTER || !qm__engine_moves_along(e));
    if (ahead > 0 && s->attempts == 0 && e->params.mode != QM_MODE_QUICK &&
        !e->save.plain_stop)
        qm__engine_choose_copy(e);
    paused = e->save.copy == QM_COPY_PAUSED;
    if (paused)
        qm__flush_guest(e, until);
    if (qm__engine_save(e, NULL, paused ? until : ahead, error)) {
        s->facts &= ~QM_IS_HELD;
        s->expendable = true; /* a save succeeds even if it cannot end QEMU */
        return (!qm__stop_has_qemu(s) ||
                qm__engine_clear(e, e->t.end, error)) &&
               finish(s);
    }
    qm__engine_end_turn(e); /* other VMs need not wait with this one */
    if (e->record.state != QM_STATE_RUNNING)
        s->facts &= ~QM_IS_HELD;
    else if (paused && !e->save.ran_on && !qm__is_lost(*error))
        s->lasting = ++s->failed_saves >= SAVES_MAX || qm__passed(until) ||
                     is_damage(*error);
    return false;
}

/* --- ending the guest ---------------------------------------------------- */

/* Where no lock can be taken because /run is read-only, no job can begin. */
bool
qm__stop_lock(qm_stopping *s, GError **error)
{
    g_autofree char *path = qm__slot_path(s->vm.uuid, QM_SLOT_GUEST);
    g_autoptr(GError) why = NULL;
    pid_t holder;

    qm__job_enter(s->e, QM_JOB_ACTION);
    return qm__engine_lock_vm(s->e, s->vm.uuid, QM_BY_START_OR_STOP,
                              s->e->t.fallback, &why) ||
           (qm__lock_holder(path, &holder, NULL) && holder == 0) ||
           qm__propagate(error, &why);
}

/* Without libvirt, files that it would take away have to be shielded first,
 * for as long as there is time. */
static bool
end_qemu(qm_stopping *s, GError **error)
{
    qm_engine *e = s->e;
    g_autoptr(GError) why = NULL;
    qm_vm_state state;

    if ((s->facts & QM_IS_HELD) ||
        (qm__engine_find_state(e, &s->vm, &state, NULL) && e->vm != NULL))
        return qm__engine_destroy(e, s->vm.uuid, s->reason, e->t.end, error);
    if (!qm__engine_kill(e, s->vm.uuid, s->reason, e->t.end, &why) &&
        (qm__stop_has_qemu(s) || (s->facts & QM_IS_TIME)))
        return qm__propagate(error, &why);
    return !qm__may_start_late(&s->vm) ||
           qm__fail(error, QM_ERROR_IO,
                    "libvirt does not answer, and may still start the guest");
}

bool
qm__stop_power_off(qm_stopping *s, GError **error)
{
    qm_engine *e = s->e;
    g_autofree char *cause = NULL;

    if (e->params.stop_action == QM_STOP_POWEROFF)
        s->reason = QM_KILL_REQUESTED;
    /* If QEMU cannot exit, there has to be time left to postpone. */
    if (s->facts & QM_IS_LATE)
        e->t.end =
            MIN(e->t.end, qm__deadline_in(MIN(QM_OUTAGE_PATIENCE, e->t.call) +
                                          e->t.teardown));
    if (s->facts & QM_IS_HELD)
        cause = qm__engine_power_off_cause(e);
    s->ended = g_intern_string(
        cause != NULL ? cause : qm__cause_text(QM_CAUSE_POWERED_OFF));
    return qm__stop_lock(s, error) && end_qemu(s, error);
}

/* --- afterwards ---------------------------------------------------------- */

bool
qm__stop_record(qm_stopping *s, GError **error)
{
    qm_engine *e = s->e;
    qm_figures figures = {.cause = s->ended};
    g_autoptr(GError) why = NULL;

    s->facts &= ~QM_IS_HELD;
    /* What the guest flushed is durable already; this is for the rest. */
    if (qm__engine_need_xml(e, &why) &&
        !qm__disks_drain(e, qm__engine_call(e, e->t.end), &why))
        qm__engine_report(e, "stop", "disks not flushed: %s", why->message);
    qm__copy_commit_last(e);
    qm__sources_ended(e);
    if (!qm__engine_transition(e, QM_EVENT_POWERED_OFF, &figures,
                               qm__engine_storage(e), NULL, error))
        return false;
    qm__disks_stop(e, qm__engine_call(e, e->t.end));
    qm__copy_remove(e, s->vm.uuid, e->t.end);
    return finish(s);
}

/* Publishes "released generation g" instead of writing it.  A guessed
 * generation must not be released: it may be used later. */
static bool
release(qm_stopping *s, const qm_local *note, GError **error)
{
    qm_engine *e = s->e;

    for (char **disk = note->disks; disk != NULL && *disk != NULL; disk++) {
        int64_t until = qm__engine_call(e, e->t.end);
        qm_gate_status gate;

        if (qm__gate_poll(note->uuid, *disk, until, &gate, NULL) &&
            gate.state == QM_GATE_FENCED)
            qm__address_forget(e->params.vault);
        if (!qm__gate_stop(note->uuid, *disk, qm__engine_call(e, e->t.end),
                           error))
            return false;
    }
    if (note->generation == 0) {
        qm__engine_start_unsettled(e);
        return true;
    }
    if (!qm__cluster_publish_released(e->cluster, note->uuid, note->generation,
                                      qm__engine_call(e, e->t.end), error))
        return false;
    if (s->ended != NULL && qm__local_failure_age(note->uuid) == 0)
        qm__engine_record_blind_stop(e, note->generation);
    qm__engine_report(e, "stop",
                      "stopped without its vault; released generation %" PRIu64,
                      note->generation);
    return true;
}

/* The node's note stands in for the record: without one, the VM was never
 * started here in this boot.  But a QEMU that quickmig did not start, or that a
 * worker has started meanwhile, may be the only copy. */
bool
qm__stop_release(qm_stopping *s, GError **error)
{
    qm_engine *e = s->e;
    g_auto(qm_local) note = {0};
    bool noted = qm__engine_started_here(e);

    s->done = !noted && !s->opened;
    if (s->done)
        return true;
    if (noted && !qm__local_read(e->params.vault, &note, error))
        return false;
    if (noted)
        uuid_copy(s->vm.uuid, note.uuid);
    s->vm.generation = note.generation;
    if (!qm__stop_lock(s, error) || !qm__engine_need_cluster(e, error))
        return false;
    if (s->ended == NULL && !s->expendable && qm__stop_has_qemu(s))
        return qm__fail(error, QM_ERROR_BUSY,
                        "its guest runs here, and its vault cannot be used");
    if (s->ended == NULL)
        s->reason = QM_KILL_LEFTOVER;
    s->done = end_qemu(s, error) && (!noted || release(s, &note, error));
    if (s->done)
        qm__local_remove(e->params.vault);
    return s->done;
}
