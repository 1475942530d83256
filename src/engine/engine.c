/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The engine's foundation: what is read and seen goes into the lifecycle
 * table, what comes out is written to the vault, and a write whose outcome is
 * unknown is resolved only by acquiring and reading again.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "base/crash.h"
#include "engine/fencing/file/nfs-unblock.h"
#include "engine-private.h"
#include "engine/firmware/firmware.h"
#include "image/stream.h"
#include "engine/migrate/worker.h"
#include "vault/long-cause.h"
#include "engine/outage/guest-events.h"

#define MAX_TRIES 8 /* of one transition whose outcome was unknown */
#define LOCK_LOOK (100 * QM_MS) /* how often its holder is looked at */

/* For what is read of it without a deadline of its own. */
static void
give_vault_time(qm_engine *e)
{
    qm__vault_set_deadline(e->vault, MAX(e->t.work, qm__engine_storage(e)));
}

/* Takes the lock, and gets a worker out of the way as @rule says. */
static bool
get_lock(qm_engine *e, const uint8_t *uuid, qm_worker_rule rule,
         int64_t deadline, GError **error)
{
    g_autofree char *path = qm__vm_path(uuid, "lock");
    /* A worker is silent during each call, which a slow host prolongs. */
    int64_t silence = rule == QM_WORKER_REAP ? 0 : e->t.call;

    for (;;) {
        g_autoptr(GError) why = NULL;
        int64_t until = MIN(deadline, qm__deadline_in(LOCK_LOOK));

        if (qm__worker_reap(uuid, silence))
            qm__engine_report(
                e, "worker",
                "stopped quickmigd's worker, which was blocking this action");
        if (qm__lock_take(path, e->action, until, &e->lock, &why))
            return true;
        if (!g_error_matches(why, QM_ERROR, QM_ERROR_BUSY) ||
            qm__passed(deadline))
            return qm__propagate(error, &why);
    }
}

bool
qm__engine_lock_vm(qm_engine *e, const uint8_t *uuid, qm_worker_rule rule,
                   int64_t deadline, GError **error)
{
    g_autofree char *dir = qm__vm_path(uuid, NULL);

    if (e->lock != NULL)
        return true;
    if (!qm__runtime_prepare(uuid, error) ||
        !get_lock(e, uuid, rule, deadline, error))
        return false;
    QM_CRASH_POINT("locked");
    qm__fifo_sweep(dir);
    return true;
}

bool
qm__engine_lock(qm_engine *e, qm_worker_rule rule, int64_t deadline,
                GError **error)
{
    if (e->lock != NULL)
        return true;
    if (!qm__engine_lock_vm(e, qm__engine_uuid(e), rule, deadline, error))
        return false;
    give_vault_time(e); /* its deadline was that of its opening */
    return true;
}

bool
qm__engine_try_lock_vm(qm_engine *e, const uint8_t *uuid)
{
    g_autofree char *path = NULL;

    if (e->lock != NULL)
        return true;
    if (!qm__runtime_prepare(uuid, NULL))
        return false;
    path = qm__vm_path(uuid, "lock");
    return qm__lock_take(path, e->action, 0, &e->lock, NULL);
}

bool
qm__engine_try_lock(qm_engine *e)
{
    return qm__engine_try_lock_vm(e, qm__engine_uuid(e));
}

bool
qm__engine_try_as_owner(qm_engine *e, bool *ret_owner, GError **error)
{
    bool locked = qm__engine_try_lock(e);

    if (locked && !qm__engine_read_record(e, error))
        return false;
    *ret_owner = locked && qm__engine_owner(e) == QM_OWNER_SELF;
    return true;
}

bool
qm__engine_mark(qm_engine *e, GError **error)
{
    if (!qm__marker_set(qm__engine_uuid(e), e->action, error))
        return false;
    QM_CRASH_POINT("marked");
    return true;
}

/* Without it another node goes by the clocks alone. */
void
qm__engine_need_fencing(qm_engine *e)
{
    g_autoptr(GError) why = NULL;

    if (e->fenced_us == 0 &&
        !qm__cluster_own_fencing(e->cluster, qm__engine_call(e, e->t.end),
                                 &e->fenced_us, &why))
        qm__engine_report(e, "fencing", "%s", why->message);
}

void
qm__engine_done(qm_engine *e)
{
    QM_CRASH_POINT("ending");
    qm__marker_clear(qm__engine_uuid(e));
    QM_CRASH_POINT("ended");
}

/* --- facts --------------------------------------------------------------- */

/* Gates hold back whatever a guest writes that somebody resumes after its
 * memory was saved: libvirtd does when it is restarted in the middle, people
 * may at any time.  Where a disk has none, nobody can tell whether it was
 * written since, and an image that was not committed counts for nothing. */
static bool
see_held(qm_engine *e, bool *ret_held, GError **error)
{
    g_autoptr(GError) why = NULL;

    *ret_held = false;
    if (qm__engine_need_xml(e, &why)) {
        *ret_held = qm__disks_all_gated(e);
        return true;
    }
    if (g_error_matches(why, QM_ERROR, QM_ERROR_CORRUPT) ||
        g_error_matches(why, QM_ERROR, QM_ERROR_INVALID) ||
        g_error_matches(why, QM_ERROR, QM_ERROR_MISMATCH))
        return true; /* it will never be known */
    return qm__propagate(error, &why);
}

/* For a commit only a guest that is surely still paused will do there. */
static bool
may_have_run(qm_engine *e, qm_event event, qm_vm_state state)
{
    bool held;

    return event == QM_EVENT_COMMIT && state != QM_VM_PAUSED &&
           !(see_held(e, &held, NULL) && held);
}

static bool
see_domain(qm_engine *e, qm_event event, qm_domain *ret_domain, GError **error)
{
    qm_vm_state state;

    if (e->early != NULL) { /* ours, and libvirt would keep us waiting */
        *ret_domain = QM_DOMAIN_NONE;
        return true;
    }
    if (!qm__engine_state(e, &state, error))
        return false;
    *ret_domain = may_have_run(e, event, state) ? QM_DOMAIN_RUNNING
                  : state == QM_VM_NONE         ? QM_DOMAIN_NONE
                  : state == QM_VM_RUNNING      ? QM_DOMAIN_RUNNING
                                                : QM_DOMAIN_PAUSED;
    return true;
}

/* Every write gives a record another sequence. */
static bool
is_same_record(const qm_record *a, const qm_record *b)
{
    return a->sequence == b->sequence && a->generation == b->generation &&
           a->image_id == b->image_id && a->state == b->state &&
           a->time_us == b->time_us && a->owner.id == b->owner.id &&
           memcmp(a->owner.boot, b->owner.boot, QM_UUID_LEN) == 0;
}

/* A start asks five times, and each time asks Pacemaker's fencer: once it has
 * been proved of a record, it stays so. */
bool
qm__engine_owner_gone(qm_engine *e, const qm_record *record, bool wait,
                      bool *ret_gone, char **ret_why, GError **error)
{
    const uint8_t *uuid = qm__engine_uuid(e);
    bool ok;

    if (e->gone_why != NULL && is_same_record(record, &e->gone)) {
        *ret_gone = true;
        *ret_why = g_strdup(e->gone_why);
        return true;
    }
    ok = wait ? qm__cluster_wait_gone(e->cluster, uuid, record, e->t.work,
                                      ret_gone, ret_why, error)
              : qm__cluster_owner_gone(e->cluster, uuid, record,
                                       qm__engine_call(e, e->t.end), ret_gone,
                                       ret_why, error);
    if (ok && *ret_gone) {
        g_free(e->gone_why);
        e->gone_why = g_strdup(*ret_why);
        e->gone = *record;
    }
    return ok;
}

static bool
see_owner(qm_engine *e, const qm_record *record, qm_owner *ret_owner,
          GError **error)
{
    const qm_node *self = qm__cluster_self(e->cluster);
    qm_owner owner = qm_lifecycle_owner(record, self, false);
    g_autofree char *why = NULL;
    bool gone;

    if (owner == QM_OWNER_ALIVE) {
        if (!qm__engine_owner_gone(e, record, false, &gone, &why, error))
            return false;
        owner = qm_lifecycle_owner(record, self, gone);
    }
    *ret_owner = owner;
    return true;
}

/* The image matters only where a save was cut off. */
static bool
see_image(qm_engine *e, const qm_record *record, qm_facts *facts,
          GError **error)
{
    qm_store *store;
    bool complete = false, held;
    g_autoptr(GError) why = NULL;

    facts->image = QM_IMAGE_INCOMPLETE;
    if (record->state != QM_STATE_SAVING)
        return true;
    if (!see_held(e, &held, error))
        return false;
    if (!held)
        return true;
    if (!qm__vault_image(e->vault, record->image_id, false, &store, &why)) {
        if (g_error_matches(why, QM_ERROR, QM_ERROR_CORRUPT))
            return true; /* it was never begun */
        return qm__propagate(error, &why);
    }
    if (!qm__image_check(store, qm__engine_uuid(e), record->image_id,
                         qm__engine_half(e), &complete, &facts->image_length,
                         error))
        return false;
    if (complete)
        facts->image = QM_IMAGE_COMPLETE;
    else
        facts->image_length = 0;
    return true;
}

static qm_restore_policy
see_policy(const qm_engine *e, const qm_record *record)
{
    if (record->failed_restores < e->params.restore_attempts)
        return QM_RESTORE_ALLOWED;
    return e->params.on_restore_failure == QM_FAILURE_BOOT ? QM_RESTORE_BOOT
                                                           : QM_RESTORE_BLOCK;
}

static qm_facts
own_facts(const qm_engine *e)
{
    return (qm_facts){.self = *qm__cluster_self(e->cluster),
                      .image = QM_IMAGE_INCOMPLETE,
                      .now_us = g_get_real_time(),
                      .fenced_us = e->fenced_us};
}

bool
qm__engine_facts(qm_engine *e, const qm_record *record, qm_event event,
                 qm_facts *facts, GError **error)
{
    qm_facts f = own_facts(e);

    f.restore = see_policy(e, record);
    if (!see_owner(e, record, &f.owner, error) ||
        !see_domain(e, event, &f.domain, error))
        return false;
    if (qm_lifecycle_needs_image(record, event, &f) &&
        !see_image(e, record, &f, error))
        return false;
    *facts = f;
    return true;
}

/* --- acquire and write --------------------------------------------------- */

bool
qm__right_own(const qm_record *record, void *engine, GError **error)
{
    qm_engine *e = engine;
    qm_owner owner =
        qm_lifecycle_owner(record, qm__cluster_self(e->cluster), false);

    if (owner != QM_OWNER_ALIVE)
        return true;
    return qm__fail(error, QM_ERROR_REFUSED,
                    "VM %s is %s on %s: this node does not own it",
                    qm_vault_get_info(e->vault)->name,
                    qm_state_name(record->state), record->owner.name);
}

static void
on_vault_busy(void *engine)
{
    qm__engine_unblock_vault(engine);
}

bool
qm__engine_acquire(qm_engine *e, qm_right_fn right, int64_t deadline,
                   GError **error)
{
    GError *why = NULL;
    bool ok;

    e->right = right;
    qm__vault_on_busy(e->vault, on_vault_busy, e);
    ok = qm_vault_acquire(e->vault, right, e, deadline, &e->record, &why);
    e->locked_out = g_error_matches(why, QM_ERROR, QM_ERROR_BUSY);
    if (ok)
        give_vault_time(e);
    else
        g_propagate_error(error, why);
    return ok;
}

bool
qm__engine_need_vault(qm_engine *e, int64_t deadline, GError **error)
{
    return qm__vault_acquired(e->vault) ||
           qm__engine_acquire(e, qm__right_own, deadline, error);
}

static bool
write_next(qm_engine *e, const qm_transition *row, qm_record *next,
           const qm_figures *figures, GError **error)
{
    qm_history entry = {
        .time_us = next->time_us,
        .generation = next->generation,
        .from = row->from,
        .to = row->to,
        .node_id = qm__cluster_self(e->cluster)->id,
        .bytes = figures->bytes,
        .duration_us = (uint64_t) figures->duration_us,
        .pause_us = (uint64_t) figures->pause_us,
    };

    if (!qm_vault_write_record(e->vault, next, error))
        return false;
    QM_CRASH_POINT_OF("record", qm_state_name(next->state));
    e->record = *next;
    entry.sequence = next->sequence;
    g_strlcpy(entry.node, qm__cluster_self(e->cluster)->name,
              sizeof entry.node);
    g_strlcpy(entry.cause, next->cause, sizeof entry.cause);
    /* The record counts; a history with a gap is no reason to fail. */
    (void) qm__vault_append_long(
        e->vault, &entry, figures->decide != NULL ? NULL : figures->cause,
        NULL);
    QM_CRASH_POINT_OF("history", qm_state_name(next->state));
    return true;
}

/* What the caller knows better than what can be seen.  While an image was
 * loaded here, another node may have run the VM and saved it again. */
static void
add_figures(qm_engine *e, qm_event event, const qm_figures *figures,
            qm_facts *facts)
{
    if (figures->target != NULL)
        facts->target = *figures->target;
    facts->cause = figures->cause;
    facts->suspended = figures->suspended;
    if (event == QM_EVENT_COMMIT)
        facts->image_length = figures->bytes;
    if (event == QM_EVENT_LOADED || event == QM_EVENT_RESTORE_FAILED ||
        figures->decide != NULL)
        facts->image = figures->image_id == e->record.image_id
                           ? QM_IMAGE_COMPLETE
                           : QM_IMAGE_INCOMPLETE;
}

/* One decision on the record as known, written. */
static bool
try_transition(qm_engine *e, qm_event event, const qm_figures *figures,
               qm_decision *d, GError **error)
{
    const qm_record before = e->record;
    qm_facts facts = own_facts(e);

    if (figures->decide == NULL &&
        !qm__engine_facts(e, &e->record, event, &facts, error))
        return false;
    add_figures(e, event, figures, &facts);
    (figures->decide != NULL ? figures->decide : qm_lifecycle_decide)(
        &e->record, event, &facts, d);
    if (figures->uncounted)
        d->next.failed_restores = e->record.failed_restores;
    if (d->row->action == QM_ACTION_REFUSE)
        return qm__fail(error, QM_ERROR_REFUSED, "VM %s is %s%s%s: %s",
                        qm_vault_get_info(e->vault)->name,
                        qm_state_name(e->record.state),
                        e->record.owner.name[0] != '\0' ? ", owner " : "",
                        e->record.owner.name, d->row->why);
    if (!d->write)
        return true;
    if (d->next.state == QM_STATE_OFF && figures->decide == NULL)
        qm__firmware_ended(e);
    if (!write_next(e, d->row, &d->next, figures, error))
        return false;
    if (figures->decide == NULL)
        qm__engine_record_end(e, &before, d);
    qm__engine_report(e, "record", "%s -> %s, generation %" PRIu64 ": %s",
                      qm_state_name(d->row->from), qm_state_name(d->row->to),
                      d->next.generation, d->next.cause);
    return true;
}

bool
qm__is_lost(const GError *error)
{
    return g_error_matches(error, QM_ERROR, QM_ERROR_LOST) ||
           g_error_matches(error, QM_ERROR, QM_ERROR_CONFLICT);
}

static bool
is_unknown_outcome(const GError *error)
{
    return qm__is_lost(error) ||
           g_error_matches(error, QM_ERROR, QM_ERROR_TIMEOUT);
}

bool
qm__engine_transition(qm_engine *e, qm_event event, const qm_figures *figures,
                      int64_t deadline, qm_decision *ret_decision,
                      GError **error)
{
    static const qm_figures none;

    for (int i = 0;; i++) {
        g_autoptr(GError) why = NULL;
        qm_decision d;

        qm__vault_set_deadline(e->vault, qm__engine_call(e, deadline));
        if (try_transition(e, event, figures != NULL ? figures : &none, &d,
                           &why)) {
            give_vault_time(e);
            if (ret_decision != NULL)
                *ret_decision = d;
            return true;
        }
        if (!is_unknown_outcome(why) || i == MAX_TRIES || qm__passed(deadline))
            return qm__propagate(error, &why);
        qm__engine_report(e, "record",
                          "it is unknown whether it was written (%s): "
                          "acquiring the vault again",
                          why->message);
        if (!qm__engine_acquire(e, e->right, deadline, error))
            return false;
    }
}
