/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * stop: afterwards nothing of the VM runs here, and the record does not say
 * so either.  A stop that fails gets the node fenced, so it falls back from
 * save to shutdown to destroy within its time; it fails only where it cannot
 * tell.  Unreachable or full storage postpones it, and so does a failover that
 * waits for it (postpone.h).
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "base/crash.h"
#include "base/io-helper.h"
#include "engine/definition/copy-edits.h"
#include "engine/boot/shutdown.h"
#include "engine/definition/disk-sources.h"
#include "engine/migrate/queue-wait.h"
#include "engine/migrate/refusal.h"
#include "virt/health.h"
#include "storage/scsi/reservation.h"
#include "engine/integrity/disk-fingerprints.h"
#include "engine/boot/watermark.h"
#include "reclaim.h"
#include "virt/vm-states.h"
#include "engine/state/stop-request.h"
#include "engine/engine-private.h"
#include "engine/give-way.h"
#include "engine/guest/health.h"
#include "engine/guest/libvirt-jobs.h"
#include "engine/definition/hotplug/disk-move.h"
#include "postpone.h"
#include "engine/outage/share-outage.h"
#include "engine/data/image-stamps.h"

#define SAVES_MAX 3 /* while space keeps being freed, but too little */

/* Off, disks flushed, and written so. */
static bool
power_off(qm_engine *e, const char *cause, GError **error)
{
    qm_figures figures = {.cause = cause};
    g_autoptr(GError) why = NULL;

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
    qm__copy_remove(e, qm__engine_uuid(e), e->t.end);
    return true;
}

/* A guest whose start was interrupted cannot write before its gates open. */
static bool
ask_guest(qm_engine *e, bool yield, int64_t until, GError **error)
{
    g_autoptr(GError) why = NULL;

    qm__engine_end_turn(e);
    qm__engine_report(e, "stop", "asking the guest to shut down");
    if (!qm__disks_mend(e, qm__engine_call(e, e->t.fallback), &why)) {
        qm_vm_state state;

        qm__engine_report(e, "stop", "%s", why->message);
        if (qm__vm_get_state(e->vm, qm__engine_call(e, e->t.fallback), &state,
                             NULL) &&
            state != QM_VM_RUNNING && state != QM_VM_NONE)
            return qm__propagate(error, &why);
    }
    return qm__engine_ask_off_until(e, qm__engine_uuid(e), yield, until, error);
}

static bool
force_off(qm_engine *e, qm_kill_reason reason, GError **error)
{
    g_autofree char *cause = qm__engine_power_off_cause(e);

    if (e->params.stop_action == QM_STOP_POWEROFF)
        reason = QM_KILL_REQUESTED;
    return (reason != QM_KILL_NO_STOP || qm__stop_may_lose_memory(e, error)) &&
           qm__engine_destroy(e, qm__engine_uuid(e), reason, e->t.end, error) &&
           power_off(e, cause, error);
}

/* The last attempt.  A guest that has failed does not hold up a failover. */
static bool
shut_down(qm_engine *e, qm_kill_reason or_else, GError **error)
{
    bool failed = or_else == QM_KILL_FAILED;
    g_autoptr(GError) why = NULL;

    if (!failed && !qm__stop_may_lose_memory(e, error))
        return false;
    if (ask_guest(e, failed, e->t.fallback, &why))
        return power_off(
            e,
            failed ? "the guest shut down: it failed its health checks"
                   : "the guest shut down",
            error);
    if (e->job.postponed)
        return qm__propagate(error, &why);
    qm__engine_report(e, "stop", "the guest did not shut down: %s",
                      why->message);
    return force_off(e, or_else, error);
}

/* As far as is known. */
static uint64_t
save_size(qm_engine *e)
{
    uint64_t last = qm__engine_last_bytes(e);

    if (!qm__engine_need_xml(e, NULL))
        return last;
    return last > 0 ? MIN(e->dom->memory, last) : e->dom->memory;
}

/* Will a save end in time?  At the rate of the last one, where known. */
static bool
save_fits(qm_engine *e)
{
    uint64_t rate = qm__engine_rate(e);
    int64_t need, have = qm__remaining(e->t.work);

    if (!qm__engine_need_xml(e, NULL) || rate == 0)
        return true; /* not known: try */
    need = qm__transfer_time(save_size(e), rate);
    if (need <= have)
        return true;
    qm__engine_report(e, "stop",
                      "a save would need about %" PRIi64 " s and there are "
                      "%" PRIi64 " s: shutting the guest down instead; raise "
                      "the stop timeout to %" PRIi64 " s",
                      need / QM_S, have / QM_S,
                      (2 * need + e->t.teardown) / QM_S + 30);
    return false;
}

/* A guest that hangs would hang again after a restore. */
static bool
is_sound(qm_engine *e)
{
    qm_health health;

    qm__health_read(qm__engine_uuid(e), e->record.generation, &health);
    if (health.failed)
        qm__engine_report(e, "stop",
                          "the guest failed its health checks: it "
                          "is not saved");
    return !health.failed;
}

/* A guest whose storage has to move before it goes on stands still for long
 * enough: it runs on while its memory is copied.  Returns until when; 0: it is
 * paused from the beginning. */
static int64_t
copy_ahead(qm_engine *e, int64_t until)
{
    int64_t ahead = qm__timeouts_ahead(
        until, qm__engine_save_time(save_size(e), qm__engine_rate(e)));

    e->save.copy = QM_COPY_PAUSED;
    e->save.plain_stop =
        ahead > 0 &&
        (qm__stop_cause(e) != QM_STOP_BY_CLUSTER || !qm__engine_moves_along(e));
    if (ahead > 0 && e->params.mode != QM_MODE_QUICK && !e->save.plain_stop)
        qm__engine_choose_copy(e);
    return e->save.copy == QM_COPY_PAUSED ? 0 : ahead;
}

/* The save may last, and a disk may change meanwhile.  Then the memory is
 * useless, so it must not hold the only copy of what the guest has written. */
static bool
flush_and_save(qm_engine *e, int64_t until, GError **error)
{
    e->save.flushed =
        e->save.copy == QM_COPY_PAUSED && qm__flush_guest(e, until);
    return qm__engine_save(e, NULL, until, error);
}

/* The guest runs on after a failure, and can be saved as well as before. */
static bool
save_patiently(qm_engine *e, GError **error)
{
    int64_t until = qm__engine_save_until(e, save_size(e), qm__engine_rate(e));
    int64_t ahead = copy_ahead(e, until);
    GError *why = NULL;
    unsigned tries = 0;

    while (!flush_and_save(e, ahead > 0 ? ahead : until, &why)) {
        if (e->job.postponed)
            return qm__propagate(error, &why);
        if (ahead > 0 && e->record.state == QM_STATE_RUNNING) {
            qm__engine_report(e, "save", "%s; now with the guest paused",
                              why->message);
            ahead = 0;
            e->save.copy = QM_COPY_PAUSED;
            g_clear_error(&why);
            continue;
        }
        if (!save_fits(e) || !qm__engine_save_again(e, why, until, &tries))
            return qm__propagate(error, &why);
        g_clear_error(&why);
    }
    return true;
}

/* A guest whose turn will not come is told at once: it has all the time to shut
 * down.  Sets @error only if the stop is postponed. */
static bool
has_turn(qm_engine *e, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (qm__engine_take_turn(e, save_size(e), e->t.work, &why))
        return true;
    if (e->job.postponed)
        return qm__propagate(error, &why);
    qm__engine_report(e, "stop",
                      "%s: shutting the guest down instead; quickmig doctor "
                      "shows what to change",
                      why->message);
    return false;
}

/* If libvirt does not answer now, save and shutdown are tried all the same. */
static bool
has_crashed(qm_engine *e)
{
    const qm_state_row *row;

    return qm__engine_find_crash(e) != QM_GUEST_UNKNOWN ||
           (qm__vm_get_row(e->vm, qm__engine_call(e, e->t.work), &row, NULL) &&
            row->stop == QM_ON_STOP_POWER_OFF);
}

/* The vault's lock ends with its helper, which says nothing about the storage.
 */
static bool
has_lost_helper(const qm_engine *e)
{
    return e->scheduled && qm__io_helper_deaths() != e->job.deaths &&
           !qm__passed(e->t.work);
}

static bool
save_or_shut_down(qm_engine *e, GError **error)
{
    bool again = true;

    for (unsigned tries = 1;
         again && !has_crashed(e) && save_fits(e) && has_turn(e, error);
         tries++) {
        g_autoptr(GError) why = NULL;

        if (save_patiently(e, &why)) {
            /* A save succeeds even if it could not end QEMU. */
            return qm__vm_started(qm__engine_uuid(e)) == 0 ||
                   qm__engine_clear(e, e->t.end, error);
        }
        if (has_lost_helper(e) ||
            (g_error_matches(why, QM_ERROR, QM_ERROR_LOST) &&
             e->record.state != QM_STATE_RUNNING))
            return qm__propagate(error, &why);
        qm__engine_end_turn(e); /* other VMs need not wait with this one */
        again = !e->job.postponed && tries < SAVES_MAX &&
                qm__stop_await_space(e, &why);
        if (e->job.postponed)
            return qm__propagate(error, &why);
        if (e->params.stop_action == QM_STOP_POWEROFF) /* asked for meanwhile */
            return force_off(e, QM_KILL_REQUESTED, error);
        qm__engine_report(e, "stop", "save failed: %s: %s", why->message,
                          again ? "trying again"
                                : "shutting the guest down instead");
    }
    return !e->job.postponed && shut_down(e, QM_KILL_NO_STOP, error);
}

/* Until when a guest may shut down, if it is to be saved otherwise.  One that
 * cannot be saved in time has all the time there is. */
static int64_t
last_chance_to_save(qm_engine *e)
{
    int64_t need = qm__engine_save_time(save_size(e), qm__engine_rate(e));
    int64_t have = qm__remaining(e->t.work);

    if (need > have)
        return e->t.fallback;
    return e->t.work - CLAMP(2 * need, have / 3, MAX(need, have * 3 / 4));
}

/* Pacemaker starts no failover before this stop has ended, and a guest that
 * cannot run, or does not react, still has unwritten data in its memory. */
static bool
shut_down_or_save(qm_engine *e, bool requested, GError **error)
{
    bool by_default =
        e->params.stop_action == QM_STOP_SAVE && qm__stop_prefers_shutdown(e);
    g_autoptr(GError) why = NULL;

    if (ask_guest(e, true, by_default ? last_chance_to_save(e) : e->t.fallback,
                  &why))
        return power_off(e, "the guest shut down", error);
    if (e->job.postponed)
        return qm__propagate(error, &why);
    qm__engine_report(e, "stop", "the guest did not shut down: %s",
                      why->message);
    if (e->params.stop_action != QM_STOP_POWEROFF &&
        (by_default || why->code == QM_ERROR_CANCELLED ||
         (why->code == QM_ERROR_REFUSED && !requested)))
        return save_or_shut_down(e, error);
    return force_off(e, QM_KILL_NO_STOP, error);
}

static bool
power_down(qm_engine *e, GError **error)
{
    bool requested = qm__stop_request_apply(e);

    qm__stop_keep_arrival(e);
    qm__sources_settle(e);
    qm__engine_reserve_teardown(e); /* it may have grown since its start */
    if (e->params.stop_action == QM_STOP_POWEROFF || has_crashed(e) ||
        !qm__disk_move_may_resume(qm__engine_uuid(e), NULL))
        return force_off(e, QM_KILL_FAILED, error);
    if (!is_sound(e))
        return shut_down(e, QM_KILL_FAILED, error);
    e->job.postpone = qm__stop_give_way;
    qm__job_enter(e, QM_JOB_STOP);
    return e->params.stop_action == QM_STOP_SAVE &&
                   !qm__stop_prefers_shutdown(e) &&
                   !qm__refusal_precedes_stop(e)
               ? save_or_shut_down(e, error)
               : shut_down_or_save(e, requested, error);
}

static bool
carry_out(qm_engine *e, const qm_decision *d, GError **error)
{
    if (d->row->action == QM_ACTION_POWER_DOWN)
        return power_down(e, error);
    return qm__engine_clear(e, e->t.end, error);
}

/* The domain goes before the record says that it may be started elsewhere. */
static bool
settle(qm_engine *e, GError **error)
{
    qm_facts facts;
    qm_decision d;

    qm__copy_commit_last(e);
    if (!qm__engine_facts(e, &e->record, QM_EVENT_STOP, &facts, error))
        return false;
    qm_lifecycle_decide(&e->record, QM_EVENT_STOP, &facts, &d);
    if (d.row->action == QM_ACTION_DESTROY_FIRST &&
        !qm__engine_clear(e, e->t.end, error))
        return false;
    return qm__engine_transition(e, QM_EVENT_STOP, NULL, qm__engine_storage(e),
                                 &d, error) &&
           carry_out(e, &d, error);
}

/* Believing OFF or SAVED needs a barrier when an action of this node was cut
 * off: a write of it may still be on its way. */
static bool
needs_barrier(qm_engine *e, bool *ret_needs, GError **error)
{
    g_autofree char *marker = qm__marker_get(qm__engine_uuid(e));
    uint64_t holder;

    *ret_needs = true;
    if (qm__engine_owner(e) != QM_OWNER_NOBODY) {
        *ret_needs = qm__right_own(&e->record, e, NULL);
        return true;
    }
    if (marker != NULL)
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

static bool
stop_locked(qm_engine *e, GError **error)
{
    bool barrier;

    if (!end_unknown(e, error) ||
        !qm_vault_read_record(e->vault, &e->record, error) ||
        !qm__engine_reclaim(e, false, error) ||
        !qm__stop_may_drop_arrival(e, error) ||
        !qm__tombstone_set(qm__engine_uuid(e), e->record.image_id, error) ||
        !needs_barrier(e, &barrier, error))
        return false;
    QM_CRASH_POINT("tombstoned");
    if (!barrier)
        return qm__engine_clear(e, e->t.end, error);
    return qm__engine_acquire(e, qm__right_own, qm__engine_storage(e), error) &&
           settle(e, error);
}

/* The vault failed on the way: what this node knows by itself decides. */
static bool
stop_without_vault(qm_engine *e, const GError *why, GError **error)
{
    qm_owner owner = qm__engine_owner(e);

    qm__job_enter(e, QM_JOB_ACTION);
    if (!qm__engine_started_here(e)) {
        /* A QEMU that quickmig did not start may be the only copy. */
        if (owner == QM_OWNER_ALIVE ||
            (owner != QM_OWNER_SELF && qm__vm_started(qm__engine_uuid(e)) == 0))
            return qm__engine_clear(e, e->t.end, error);
        g_propagate_error(error, g_error_copy(why));
        return false;
    }
    if (qm__engine_stop_blind(e, error))
        return true;
    return qm__fail_prefixed(error, "%s; without the vault: ", why->message);
}

/* A node that is leaving cannot postpone it, but may wait for libvirt. */
static bool
may_begin_again(qm_engine *e)
{
    return e->libvirt_was_away && e->scheduled &&
           !qm__engine_is_repeatable(e) && qm__engine_is_patient(e);
}

static bool
stop_with_fallbacks(qm_engine *e, GError **error)
{
    g_autoptr(GError) why = NULL;

    /* The guest's memory is worth all the time but what it takes to end it. */
    e->t.storage = e->t.work;
    /* No marker of its own: that of an action that was cut off counts until
     * the stop has settled it. */
    if (!qm__engine_lock(e, QM_BY_START_OR_STOP, e->t.fallback, error))
        return false;
    qm__room_use(qm__engine_uuid(e));
    e->job.deaths = qm__io_helper_deaths();
    if (!stop_locked(e, &why)) {
        e->job.again =
            !e->job.postponed && (has_lost_helper(e) || may_begin_again(e));
        if (e->job.postponed || e->job.again)
            return qm__propagate(error, &why);
        qm__engine_report(e, "stop", "%s: continuing without the vault",
                          why->message);
        return stop_without_vault(e, why, error);
    }
    qm__engine_end_turn(e); /* other VMs need not wait for the fingerprint */
    qm__fingerprint_store(e);
    qm__stamps_seal(e);
    qm__watermark_raise(e);
    qm__engine_done(e);
    qm__local_remove(qm_vault_get_url(e->vault));
    QM_CRASH_POINT("note-removed");
    return true;
}

bool
qm__engine_stop(qm_engine *e, GError **error)
{
    return qm__stop_await_server(e, error) &&
           (stop_with_fallbacks(e, error) ||
            (!e->job.again && qm__stop_failed(e, error)));
}
