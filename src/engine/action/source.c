/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * migrate_to: hand the VM to another node, by one of the transports.  It may be
 * run twice, after its own commit, or after having been killed at any line. The
 * target's quickmigd, where there is one, is told, so that it can follow the
 * image while it is written.
 */
#include "config.h"
#include <string.h>
#include "base/crash.h"
#include "base/fail.h"
#include "base/log.h"
#include "engine/definition/disk-sources.h"
#include "engine/migrate/queue-wait.h"
#include "engine/state/copy-scheduler.h"
#include "engine/migrate/refusal.h"
#include "engine/migrate/speed-limit.h"
#include "engine/job-record.h"
#include "engine/record/guest-events.h"
#include "engine/integrity/disk-fingerprints.h"
#include "engine/action/reclaim.h"
#include "virt/vm-states.h"
#include "engine/engine-private.h"
#include "engine/give-way.h"
#include "engine/guest/health.h"
#include "engine/migrate/transport.h"
#include "vault/switchover.h"
#include "engine/access/file/file-owners.h"

#define DAEMON_AT_MOST (10 * QM_S) /* for its quickmigd to start */
#define DAEMON_EVERY   (50 * QM_MS)
#define LINK_EVERY     (200 * QM_MS)
#define SMALL_GUEST    (UINT64_C(256) << 20) /* bytes */

/* Is there anything left to do, or has it been done already? */
static bool
is_done(qm_engine *e, bool *ret_done, GError **error)
{
    qm_facts facts;
    qm_decision d;

    if (!qm_vault_read_record(e->vault, &e->record, error) ||
        !qm__engine_reclaim(e, false, error) ||
        !qm__engine_facts(e, &e->record, QM_EVENT_MOVE, &facts, error))
        return false;
    qm_lifecycle_decide(&e->record, QM_EVENT_MOVE, &facts, &d);
    *ret_done = d.row->action == QM_ACTION_DESTROY ||
                qm__switchover_is_committed(&e->record);
    if (*ret_done || d.row->action != QM_ACTION_REFUSE)
        return true;
    return qm__fail(error, QM_ERROR_REFUSED, "VM %s is %s: %s",
                    qm_vault_get_info(e->vault)->name,
                    qm_state_name(e->record.state), d.row->why);
}

static bool
may_migrate(qm_engine *e, GError **error)
{
    const qm_state_row *row;

    if (!qm__vm_get_row(e->vm, qm__engine_call(e, e->t.end), &row, error))
        return false;
    if (row->migrates && qm__engine_find_crash(e) == QM_GUEST_UNKNOWN)
        return true;
    return qm__fail(error, QM_ERROR_REFUSED,
                    "VM %s cannot migrate: it is %s; stop and start it instead",
                    qm_vault_get_info(e->vault)->name,
                    row->migrates ? "crashed" : row->name);
}

/* Refuse before anything is touched. */
static bool
preflight(qm_engine *e, const qm_node *target, GError **error)
{
    bool member;

    if (!qm__cluster_remember(e->cluster, error) ||
        !qm__cluster_is_member(e->cluster, target->id, &member, error) ||
        !qm__engine_need_xml(e, error) || !qm__engine_need_key(e, error))
        return false;
    qm__engine_reserve_teardown(e);
    if (e->mount_moves)
        return qm__fail(
            error, QM_ERROR_REFUSED,
            "its vault moves with %s: Pacemaker has to stop the VM and "
            "start it, after that and on its node (order, colocation, "
            "allow-migrate=false)",
            e->mounted_by);
    if (!member)
        return qm__fail(error, QM_ERROR_REFUSED,
                        "target %s is not a member of the cluster",
                        target->name);
    return may_migrate(e, error) &&
           qm__disks_check(e, e->record.generation,
                           qm__engine_call(e, e->t.end), error) &&
           qm__disks_respond(e, error) && qm__sources_may_move(e, error);
}

/* --- the transport ------------------------------------------------------- */

static bool
use_transport(qm_engine *e, const qm_transport *transport,
              const qm_node *target, GError **error)
{
    g_clear_pointer(&e->migration.link, qm__link_free);
    e->migration.transport = transport;
    return transport->choose(e, target, error);
}

/* After a transport has failed with the guest still here.  Returns false
 * if that is final; @why then tells more. */
static bool
fall_back(qm_engine *e, const qm_node *target, GError **why)
{
    g_autoptr(GError) also = NULL;

    if (!e->migration.transport->may_fall_back(e, target, why))
        return false;
    if (use_transport(e, e->migration.transport->fallback, target, &also))
        return true;
    g_prefix_error(&also, "%s; ", (*why)->message);
    g_error_free(*why);
    *why = g_steal_pointer(&also);
    return false;
}

/* --- the target ---------------------------------------------------------- */

static void
open_hints(qm_engine *e, const qm_node *target)
{
    const qm_node *self = qm__cluster_self(e->cluster);
    qm_job job = {
        .side = QM_SIDE_SOURCE,
        .source = self->id,
        .target = target->id,
        .live = e->save.copy == QM_COPY_LIVE,
        .direct =
            e->migration.transport != NULL && e->migration.transport->flag,
        .phase = QM_PHASE_PREPARE,
        .total = e->dom != NULL ? e->dom->memory : 0,
        .image_id = e->record.image_id + 1, /* SAVING raises it */
        .attempt = (uint64_t) qm__now(),
    };

    memcpy(job.uuid, qm__engine_uuid(e), QM_UUID_LEN);
    g_strlcpy(job.name, qm_vault_get_info(e->vault)->name, sizeof job.name);
    g_strlcpy(job.resource, e->resource != NULL ? e->resource : "",
              sizeof job.resource);
    g_strlcpy(job.source_name, self->name, sizeof job.source_name);
    g_strlcpy(job.target_name, target->name, sizeof job.target_name);
    e->migration.hints = qm__hints_new(&job);
}

/* Until the target has logged in to the storage, or steps aside. */
static bool
await_target(qm_engine *e, const qm_node *node, GError **error)
{
    int64_t until = qm__deadline_in(qm__transport_patience(e)), age;
    const qm_job *target;
    qm_waited waited;

    while ((waited = qm__job_wait(e, DAEMON_EVERY, until, error)) ==
           QM_WAIT_DONE) {
        target = qm__hints_other(e->migration.hints, &age);
        if (target != NULL && qm__job_steps_aside(target)) {
            qm__engine_report(e, "target", "%s restores the VM later: %s",
                              node->name, target->text);
            return qm__transport_may_pause(e, target->text, error);
        }
        if (target != NULL && target->phase >= QM_PHASE_READY) {
            qm__engine_report(
                e, "target", "%s is ready, %d ms",
                target->source_name[0] != '\0' ? target->target_name : "it",
                (int) target->elapsed_ms);
            return true;
        }
        qm__hints_progress(e->migration.hints);
    }
    return waited == QM_WAIT_TIMEOUT &&
           qm__transport_not_ready(e, "its quickmigd does not answer", error);
}

/* A node that comes back gets its quickmigd and its VMs at the same time.
 * Without that the guest would be paused until Pacemaker calls migrate_from,
 * and meanwhile it runs on.  Where this node has none either, nobody is waited
 * for. */
static bool
await_daemon(qm_engine *e, const qm_node *target, GError **error)
{
    int64_t until = qm__deadline_in(DAEMON_AT_MOST);
    qm_waited waited = QM_WAIT_DONE;

    while (waited == QM_WAIT_DONE &&
           !qm__hints_has_daemon(e->migration.hints, target->id) &&
           qm__hints_has_daemon(e->migration.hints,
                                qm__cluster_self(e->cluster)->id))
        waited = qm__job_wait(e, DAEMON_EVERY, until, error);
    return waited != QM_WAIT_CANCELLED;
}

static bool
invite_target(qm_engine *e, const qm_node *target, GError **error)
{
    qm_offer offer = {
        .timeout_ms = (uint32_t) (qm__remaining(e->t.end) / QM_MS),
    };

    if (!await_daemon(e, target, error))
        return false;
    if (!qm__hints_has_daemon(e->migration.hints, target->id)) {
        qm__engine_report(e, "target",
                          "no quickmigd on %s: it restores the VM once the "
                          "state is saved completely",
                          target->name);
        return qm__engine_target_has_key(e, target, error) &&
               qm__transport_may_pause(e, "the destination has no quickmigd",
                                       error) &&
               qm__hints_check(e->migration.hints, error);
    }
    if (!qm__engine_key_mark(e, offer.key_mark, error))
        return false;
    qm__hints_offer(e->migration.hints, &offer);
    QM_CRASH_POINT("offered");
    return await_target(e, target, error);
}

/* The offer stands if the vault is used after all. */
static bool
agree(qm_engine *e, const qm_node *target, GError **error)
{
    qm_job *job = qm__hints_job(e->migration.hints);
    GError *why = NULL;

    if (e->migration.transport->accepted == NULL ||
        e->migration.transport->accepted(e, &why))
        return true;
    if (!fall_back(e, target, &why)) {
        e->migration.transport = NULL; /* there is nothing left to try */
        g_propagate_error(error, why);
        return false;
    }
    g_error_free(why);
    job->direct = e->migration.transport->flag;
    job->live = e->save.copy == QM_COPY_LIVE;
    return true;
}

/* --- the move ------------------------------------------------------------ */

/* A small guest is copied in less time than its QEMU takes to start. */
static bool
await_link(qm_engine *e, GError **error)
{
    if (!qm__transport_kind(e->migration.transport->flag)->uses_image ||
        e->dom->memory <= SMALL_GUEST)
        return true;
    e->save.ticket = qm__ticket_new(e->t.work, g_get_num_processors());
    for (bool first = true; !qm__ticket_may_begin(e->save.ticket);
         first = false) {
        if (first)
            qm__engine_report(e, "turn", "waiting: other copies use the link");
        qm__hints_progress(e->migration.hints);
        if (qm__job_wait(e, LINK_EVERY, INT64_MAX, error) != QM_WAIT_DONE)
            return false;
    }
    return true;
}

static bool
try_save(qm_engine *e, const qm_node *target, GError **error)
{
    if (!qm__engine_take_turn(e, e->dom->memory, e->t.work, error) ||
        (e->migration.transport == NULL &&
         !use_transport(
             e, qm__transport_of(qm__params_transport(&e->params)->flag),
             target, error)))
        return false;
    open_hints(e, target);
    qm__hints_job(e->migration.hints)->resets = qm__files_get_reset(e);
    if (!await_link(e, error) || !invite_target(e, target, error) ||
        !agree(e, target, error) ||
        !qm__engine_acquire(e, qm__right_own, qm__engine_storage(e), error))
        return false;
    qm__fingerprint_hand_over(e);
    return qm__engine_save(e, target, e->t.work, error);
}

/* It wrote more than was to be expected: a copy that goes over its memory once
 * fits in any case. */
static bool
was_too_much(qm_engine *e, const GError *why)
{
    if (!g_error_matches(why, QM_ERROR, QM_ERROR_NO_SPACE) ||
        e->save.copy != QM_COPY_LIVE || e->record.state != QM_STATE_RUNNING ||
        e->params.keep_downtime_limit)
        return false;
    qm__engine_report(e, "mode", "%s: quick instead", why->message);
    e->params.mode = QM_MODE_QUICK;
    return true;
}

/* May there be another try after @why? */
static bool
try_again(qm_engine *e, const qm_node *target, GError **why)
{
    unsigned tries = G_MAXUINT; /* libvirt's refusal is the move's end */

    if (e->migration.transport != NULL &&
        e->migration.transport->fallback != NULL && !qm__is_lost(*why))
        return fall_back(e, target, why);
    e->migration.transport = NULL;
    return !e->migration.precopy &&
           (was_too_much(e, *why) ||
            qm__engine_save_again(e, *why, e->t.storage, &tries));
}

/* Each try is a move of its own to the target: another image. */
static bool
save_for(qm_engine *e, const qm_node *target, GError **error)
{
    GError *why = NULL;

    while (!try_save(e, target, &why)) {
        g_clear_pointer(&e->save.ticket, qm__ticket_free);
        if (!try_again(e, target, &why)) {
            g_propagate_error(error, why);
            return false;
        }
        if (e->migration.hints != NULL)
            qm__hints_phase(e->migration.hints, QM_PHASE_FAILED, why->message);
        g_clear_pointer(&e->migration.hints, qm__hints_free);
        g_clear_error(&why);
    }
    return true;
}

/* quickmig move may have set one.  That is not worth a failure. */
static void
read_mode(qm_engine *e)
{
    g_autofree char *mode = NULL;
    g_autoptr(GError) why = NULL;

    if (qm__cluster_get_mode(e->resource, qm__deadline_in(QM_S), &mode, &why))
        (void) qm__mode_parse(mode, &e->params.mode); /* if there is one */
    else
        qm__warning("%s: cannot read which mode quickmig move asked for, using "
                    "the resource's: %s",
                    e->resource, why->message);
}

static bool
move_marked(qm_engine *e, const char *target, GError **error)
{
    g_autoptr(GError) why = NULL;
    qm_node node;
    bool done, may_begin;

    if (!qm__engine_mark(e, error) || !is_done(e, &done, error))
        return false;
    if (done)
        return qm__engine_clear(e, e->t.end, error);
    if (!qm__cluster_node(e->cluster, target, &node, error))
        return false;
    if (!e->migration.precopy)
        read_mode(e);
    may_begin = qm__refusal_check(e, target, &why);
    if (may_begin && preflight(e, &node, &why) && save_for(e, &node, &why)) {
        qm__hints_phase(e->migration.hints, QM_PHASE_DONE, NULL);
        return true;
    }
    qm__refusal_record(e, target, why);
    /* migrate_to follows a pre-copy that has failed. */
    if (!e->migration.precopy)
        qm__engine_record_failed_migration(e, target, why);
    /* quickmig move waits for the reason.  The next image's ID would make the
     * next migration look as if it had failed already. */
    if (e->migration.hints == NULL) {
        open_hints(e, &node);
        qm__hints_job(e->migration.hints)->image_id = 0;
    }
    if (!may_begin && why->code == QM_ERROR_CANCELLED)
        qm__hints_cancel(e->migration.hints);
    qm__hints_phase(e->migration.hints,
                    g_error_matches(why, QM_ERROR, QM_ERROR_CANCELLED)
                        ? QM_PHASE_CANCELLED
                        : QM_PHASE_FAILED,
                    why->message);
    return qm__propagate(error, &why);
}

/* A VM that stays needs its room again. */
static bool
move_locked(qm_engine *e, const char *target, GError **error)
{
    e->migration.is_source = true;
    qm__room_use(qm__engine_uuid(e));
    if (move_marked(e, target, error))
        return true;
    qm__room_keep(qm__engine_uuid(e));
    return false;
}

static void
set_purpose(qm_engine *e, const char *target)
{
    g_free(e->migration.purpose);
    e->migration.purpose = qm__job_purpose(target, e->params.image_secret);
}

bool
qm__engine_migrate_to(qm_engine *e, const char *target, GError **error)
{
    qm__job_enter(e, QM_JOB_MIGRATE_TO);
    set_purpose(e, target);
    if (!qm__engine_lock(e, QM_BY_MIGRATION, e->t.work, error) ||
        !move_locked(e, target, error))
        return false;
    qm__engine_done(e);
    qm__local_remove(qm_vault_get_url(e->vault));
    QM_CRASH_POINT("note-removed");
    return true;
}

bool
qm__engine_precopy(qm_engine *e, const char *target, GError **error)
{
    bool ok;

    e->migration.precopy = true;
    qm__job_enter(e, QM_JOB_PRECOPY);
    set_purpose(e, target);
    if (!qm__engine_lock(e, QM_BY_OTHER, qm__engine_call(e, e->t.work), error))
        return false;
    ok = qm__job_register(qm__engine_uuid(e), QM_JOB_PRECOPY,
                          e->migration.purpose, error) &&
         move_locked(e, target, error);
    qm__job_unregister(qm__engine_uuid(e), QM_SLOT_GUEST);
    if (!ok)
        return false;
    qm__engine_done(e);
    qm__local_remove(qm_vault_get_url(e->vault));
    return true;
}
