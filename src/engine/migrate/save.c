/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Saving: RUNNING -> SAVING -> SAVED.  The guest stays here, paused, with its
 * memory, until the commit is durable; whatever fails before it, the guest
 * goes on.  After the commit it never resumes here.
 */
#include "config.h"
#include <inttypes.h>
#include <poll.h>
#include <string.h>
#include "base/cause.h"
#include "base/crash.h"
#include "base/each.h"
#include "base/fail.h"
#include "base/patience.h"
#include "base/urgent.h"
#include "engine/access/file/file-shield.h"
#include "engine/engine-private.h"
#include "virt/vm-states.h"
#include "engine/migrate/direct/switchover.h"
#include "transport.h"
#include "engine/job-record.h"
#include "engine/state/copy-scheduler.h"
#include "engine/integrity/disk-fingerprints.h"
#include "engine/access/vault/image-readers.h"

#define TARGET_FIRST QM_S /* how long a target that is taking over has */
#define AGAIN_AFTER  (500 * QM_MS) /* a save that failed */
#define TRIES_MAX    2             /* more, after errors that may not pass */

#define UNLOCK_AT_MOST (30 * QM_S)
#define UNLOCK_EVERY   (50 * QM_MS)

/* A destination that has loaded the whole state has locked the disk files.  Its
 * worker ends that QEMU as soon as it sees the changed record. */
bool
qm__engine_resume_when_unlocked(qm_engine *e, GError **error)
{
    int64_t until = MIN(qm__deadline_in(UNLOCK_AT_MOST), qm__engine_half(e));
    GError *why = NULL;

    while (!qm__vm_resume(e->vm, qm__engine_call(e, e->t.end), &why)) {
        if (strstr(why->message, " lock") == NULL || qm__passed(until))
            return qm__propagate(error, &why);
        g_clear_error(&why);
        qm__job_heartbeat();
        g_usleep(UNLOCK_EVERY);
    }
    return true;
}

/* The guest goes on from its memory, with its disks: a gate may have died
 * meanwhile, which is perhaps why the save failed. */
static bool
resume_guest(qm_engine *e, GError **error)
{
    if (!qm__disks_mend(e, qm__engine_storage(e), error))
        return false;
    if (e->record.suspended) /* by somebody, before */
        return true;
    if (!qm__engine_resume_when_unlocked(e, error))
        return false;
    qm__engine_pause_ended(e);
    QM_CRASH_POINT("resumed-back");
    qm__engine_report(
        e, "rollback", "the guest runs again after %" PRIi64 " ms",
        e->paused_at != 0 ? (qm__now() - e->paused_at) / QM_MS : 0);
    return true;
}

/* A libvirtd that was restarted is back soon. */
static bool
reconnect(qm_engine *e, GError **error)
{
    qm_patience patience = {.until = qm__engine_half(e)};
    GError *why = NULL;

    while (!qm__engine_reconnect(e, qm__engine_uuid(e), &why)) {
        if (!qm__patience_again(&patience, why)) {
            g_propagate_error(error, why);
            return false;
        }
        g_clear_error(&why);
    }
    return true;
}

/* Before the commit nothing is lost.  @ret_committed: it turns out that it is
 * after the commit.  A guest that cannot be resumed is the caller's business:
 * what matters here is that the record is right. */
static bool
roll_back(qm_engine *e, const char *why, bool *ret_committed, GError **error)
{
    qm_figures figures = {.cause = why};
    g_autoptr(GError) also = NULL;
    qm_decision d;
    bool settled;

    *ret_committed = false;
    g_clear_pointer(&e->save.ticket, qm__ticket_free);
    /* It must not suspend a guest that goes on. */
    g_clear_pointer(&e->save.live, qm__live_free);
    if (!reconnect(e, error) || !qm__switchover_recover(e, true, error))
        return false;
    if (qm__switchover_is_committed(&e->record)) {
        *ret_committed = true;
        return true;
    }
    settled = qm__engine_transition(e, QM_EVENT_ROLLBACK, &figures,
                                    qm__engine_storage(e), &d, error);
    QM_CRASH_POINT("rolled-back");
    if (e->record.state == QM_STATE_SAVED && qm__vault_acquired(e->vault)) {
        g_clear_error(error);
        *ret_committed = true;
        return true;
    }
    if (settled && d.row->action == QM_ACTION_RESUME && !resume_guest(e, &also))
        qm__engine_report(e, "rollback", "the guest cannot be resumed: %s",
                          also->message);
    return settled;
}

bool
qm__engine_undo_save(qm_engine *e, GError **error)
{
    bool committed;

    return qm__engine_need_xml(e, error) &&
           qm__engine_acquire(e, qm__right_own, qm__engine_storage(e), error) &&
           roll_back(e, "the migration was interrupted", &committed, error);
}

bool
qm__engine_finish_switchover(qm_engine *e, GError **error)
{
    bool owner;

    if (!qm__engine_try_as_owner(e, &owner, error))
        return false;
    if (!owner || e->record.state != QM_STATE_SAVING ||
        !qm__switchover_is_ours(qm__engine_uuid(e), e->record.generation))
        return true;
    return qm__engine_undo_save(e, error);
}

/* The commit was cut off in between its two copies by a target that had seen
 * the first: it owns the VM, of this image, and has lifted the generation. */
static bool
taken_over(qm_engine *e, const qm_node *target, const qm_record *begun)
{
    g_autoptr(GError) ignored = NULL; /* then it is not known */
    qm_record now;

    return target != NULL && qm_vault_read_record(e->vault, &now, &ignored) &&
           now.image_id == begun->image_id &&
           now.generation > begun->generation && now.owner.id == target->id &&
           (now.state == QM_STATE_RESTORING || now.state == QM_STATE_RUNNING);
}

/* @why is consumed.  true: it was committed after all. */
static bool
save_failed(qm_engine *e, const qm_node *target, const qm_record *begun,
            GError *why, GError **error)
{
    g_autofree char *cause = g_strdup_printf("save: %s", why->message);
    g_autoptr(GError) also = NULL;
    bool committed;

    qm__vault_set_deadline(e->vault, qm__engine_storage(e));
    if (taken_over(e, target, begun)) {
        qm__engine_report(
            e, "save", "the state was saved, and the target has taken over: %s",
            why->message);
        g_error_free(why);
        return true;
    }
    qm__engine_report(e, "save", "failed: %s", why->message);
    /* The record says SAVING still.  Nobody promises that the guest stays
     * paused: a libvirtd that is restarted resumes it. */
    if (!roll_back(e, cause, &committed, &also)) {
        g_set_error(error, QM_ERROR, QM_ERROR_LOST,
                    "save failed, and the vault cannot be updated: the next "
                    "stop or start recovers it (%s; %s)",
                    why->message, also->message);
        g_error_free(why);
        return false;
    }
    if (!committed) {
        g_propagate_error(error, why);
        return false;
    }
    qm__engine_report(e, "save", "the state was saved after all: continuing");
    g_error_free(why);
    return true;
}

/* A limited copy records no duration.  Every release would take its rate for
 * the storage's, and shut the guest down at a stop instead of saving it. */
static bool
commit(qm_engine *e, int64_t began, GError **error)
{
    uint64_t length = qm__image_written(e->save.written);
    g_autofree char *cause = qm__transport_cause(e, "state saved");
    int64_t took = qm__now() - began;
    qm_figures figures = {.cause = cause,
                          .bytes = length,
                          .duration_us = e->save.limit.until != 0 ? 0 : took,
                          .pause_us = qm__now() - e->paused_at};

    if (!qm__engine_transition(e, QM_EVENT_COMMIT, &figures,
                               qm__engine_storage(e), NULL, error)) {
        e->save.ran_on = g_error_matches(*error, QM_ERROR, QM_ERROR_REFUSED);
        return false;
    }
    if (e->migration.hints != NULL) {
        qm__hints_job(e->migration.hints)->pause_ms =
            (uint32_t) (figures.pause_us / QM_MS);
        qm__hints_soon(e->migration.hints, QM_PHASE_COMMITTED);
    }
    QM_CRASH_POINT("committed");
    qm__engine_report(e, "saved",
                      "%" PRIu64 " bytes in %" PRIi64 " ms, %.0f MB/s; %" PRIu64
                      " bytes before compression",
                      length, took / QM_MS,
                      (double) length / (double) MAX(took, 1),
                      qm__image_raw_bytes(e->save.written));
    return true;
}

/* The target takes over at this moment: freeing a guest's memory now, or
 * telling of the commit, would take the time from it. */
static void
let_target_go_first(qm_engine *e)
{
    int64_t until = qm__deadline_in(TARGET_FIRST), age;
    const qm_job *target;
    g_autoptr(GError) ignored = NULL;

    if (e->migration.hints == NULL)
        return;
    while (!qm__passed(until)) {
        struct pollfd p = {.fd = qm__hints_fd(e->migration.hints),
                           .events = POLLIN};

        if (!qm__hints_check(e->migration.hints, &ignored))
            g_clear_error(&ignored);
        target = qm__hints_other(e->migration.hints, &age);
        if (target == NULL || age > 2 * TARGET_FIRST ||
            qm__job_steps_aside(target) || qm__phase_ended(target->phase))
            return;
        (void) poll(&p, 1, qm__remaining_ms(until));
    }
}

/* When a QEMU that quickmig did not start exits, libvirt gives its files to
 * root.  The destination waits until that cannot happen, or has been undone.
 * leave() reports a QEMU that does not end. */
static void
secure_files(qm_engine *e)
{
    if (!qm__shield_raise(qm__engine_uuid(e), e->reset_files) &&
        !qm__engine_clear(e, e->t.end, NULL))
        return;
    qm__hints_job(e->migration.hints)->resets = 0;
    qm__hints_tell(e->migration.hints);
}

/* Committed: a leftover here costs memory, but is no reason to call the save a
 * failure.  The stop that follows a migration finds it only through libvirt. */
static void
leave(qm_engine *e)
{
    g_autoptr(GError) why = NULL;

    let_target_go_first(e);
    g_clear_pointer(&e->save.ticket, qm__ticket_free);
    if (e->migration.hints != NULL)
        qm__hints_tell(e->migration.hints);
    g_clear_pointer(&e->save.live, qm__live_free);
    g_clear_pointer(&e->migration.link, qm__link_free);
    if (!qm__engine_clear(e, e->t.end, &why))
        qm__engine_report(e, "save", "%s: %s",
                          qm__engine_clear_without_libvirt(e, e->t.end)
                              ? "QEMU was ended without libvirt"
                              : "cleanup failed",
                          why->message);
}

/* What has to be put right before a guest can be saved.  Gates that died, or
 * that hold writes back since a start was cut off, or have lost their target:
 * QEMU does not suspend a guest before its writes are done.  A guest that was
 * saved by an action that was cut off, or @again: QEMU does not do that again
 * before the guest has run in between. That image does not count any more: the
 * record says SAVING with a new id. */
static bool
wake(qm_engine *e, bool again, GError **error)
{
    qm_vm_state state;

    return qm__disks_mend(e, qm__engine_storage(e), error) &&
           qm__disks_await(e, qm__engine_storage(e), error) &&
           qm__vm_wake(e->vm, qm__engine_call(e, e->t.end), error) &&
           qm__vm_get_state(e->vm, qm__engine_call(e, e->t.end), &state,
                            error) &&
           (state != QM_VM_PAUSED || (e->record.suspended && !again) ||
            qm__engine_resume_when_unlocked(e, error));
}

/* What had to be waited for before says nothing about how long the next save
 * will take. */
bool
qm__engine_save_image(qm_engine *e, const qm_node *target, int64_t deadline,
                      GError **error)
{
    int64_t began;

    g_clear_pointer(&e->save.written, qm__image_writer_free);
    qm__readers_scrub(e, qm__engine_rate, deadline);
    began = qm__now();
    if (!qm__engine_stream(e, deadline, &e->save.written, error))
        return false;
    if (target == NULL)
        qm__fingerprint_before_commit(e);
    return commit(e, began, error);
}

/* From the entry to SAVING up to the commit.  @error: not NULL. */
static bool
transfer(qm_engine *e, const qm_node *target, int64_t deadline, GError **error)
{
    bool again = qm__engine_pause_begins(e);
    bool ok;

    e->paused_at = 0; /* of a save that failed */
    e->save.ran_on = false;
    if (e->save.ticket == NULL)
        e->save.ticket = qm__ticket_new(deadline, g_get_num_processors());
    if (e->migration.hints != NULL)
        qm__hints_phase(e->migration.hints, QM_PHASE_COPY, NULL);
    ok = wake(e, again, error) &&
         (e->migration.transport != NULL
              ? e->migration.transport->transfer
              : qm__engine_save_image)(e, target, deadline, error);
    qm__urgent_end();
    return ok;
}

/* QEMU would wait for the paused guest until the deadline. */
static bool
can_unplug(const qm_engine *e, GError **error)
{
    return !e->dom->teamed || e->save.copy != QM_COPY_PAUSED ||
           qm__fail(error, QM_ERROR_UNSUPPORTED,
                    "its memory cannot be saved: %s",
                    qm__domxml_why_unsaved(e->dom));
}

bool
qm__engine_save(qm_engine *e, const qm_node *target, int64_t deadline,
                GError **error)
{
    qm_figures figures = {
        .target = target,
        .cause = e->save.plain_stop ? qm__cause_text(QM_CAUSE_STOPPING) : NULL};
    GError *why = NULL;
    qm_decision d;
    bool resets = target != NULL && e->migration.transport != NULL &&
                  e->migration.transport->leaves_qemu &&
                  qm__hints_job(e->migration.hints)->resets;

    /* Without the key nothing is begun: never in the clear instead. */
    if (!qm__engine_need_xml(e, error) || !qm__engine_need_key(e, error) ||
        !can_unplug(e, error) ||
        !qm__engine_see_pause(e, &figures.suspended, error) ||
        !qm__engine_transition(e, QM_EVENT_MOVE, &figures, deadline, &d, error))
        return false;
    /* An earlier run, cut off, may have got as far as the commit: then its
     * image must not be touched. */
    if (d.row->action == QM_ACTION_SAVE &&
        !transfer(e, target, deadline, &why) &&
        !save_failed(e, target, &d.next, why, error))
        return false;
    if (resets)
        secure_files(e);
    /* The guest stays paused until the destination has the vault. */
    if (target != NULL)
        qm__vault_yield(e->vault);
    leave(e);
    return true;
}

/* What was away may be back.  The storage gets as many tries as there is time
 * for, and so does whoever resumes a guest that is being saved.  A libvirtd
 * that is restarted, and a gate that dies under a guest that is being paused,
 * look like errors that do not pass: those get a few. */
bool
qm__engine_save_again(qm_engine *e, const GError *why, int64_t until,
                      unsigned *tries)
{
    bool away = e->save.ran_on || qm__is_lost(why) ||
                g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND);
    bool strange = g_error_matches(why, QM_ERROR, QM_ERROR_IO) ||
                   g_error_matches(why, QM_ERROR, QM_ERROR_TIMEOUT);

    if ((!away && !(strange && *tries < TRIES_MAX)) ||
        e->record.state != QM_STATE_RUNNING ||
        qm__remaining(until) < AGAIN_AFTER)
        return false;
    qm__engine_report(e, "save", "failed: %s; trying again", why->message);
    *tries += strange;
    g_usleep(AGAIN_AFTER);
    return true;
}

/* --- what the last save cost --------------------------------------------- */

static void
find_last_save(qm_engine *e)
{
    g_autoptr(GArray) entries = NULL;
    g_autoptr(GError) ignored = NULL;

    if (e->save.last_known)
        return;
    e->save.last_known = true;
    if (!qm_vault_read_history(e->vault, &entries, &ignored))
        return; /* then it is not known */
    QM_EACH_ITEM (const qm_history, h, entries)
        if (h->to == QM_STATE_SAVED && h->bytes > 0 && h->duration_us > 0)
            e->save.last = *h;
}

uint64_t
qm__engine_rate(qm_engine *e)
{
    find_last_save(e);
    if (e->save.last.duration_us == 0)
        return 0;
    return (uint64_t) ((double) e->save.last.bytes * QM_S /
                       (double) e->save.last.duration_us);
}

uint64_t
qm__engine_last_bytes(qm_engine *e)
{
    find_last_save(e);
    return e->save.last.bytes;
}
