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
#include "base/daemon.h"
#include "base/fail.h"
#include "base/crash.h"
#include "engine/access/file/nfs-unblock.h"
#include "engine/engine-private.h"
#include "engine/firmware/firmware.h"
#include "image/stream.h"
#include "engine/job-record.h"
#include "vault/long-cause.h"
#include "engine/record/guest-events.h"

#define MAX_TRIES 8 /* of one transition whose outcome was unknown */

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

    if (e->start.early != NULL) { /* ours, and libvirt would keep us waiting */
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

/* Asking whether another owner is gone takes three calls to Pacemaker. */
static bool
is_bystander(qm_engine *e, const qm_record *record, qm_event event, qm_facts *f)
{
    qm_decision gone, alive;

    if ((event != QM_EVENT_PROBE && event != QM_EVENT_MOVE) ||
        qm_lifecycle_owner(record, qm__cluster_self(e->cluster), false) !=
            QM_OWNER_ALIVE ||
        !see_domain(e, event, &f->domain, NULL) || f->domain != QM_DOMAIN_NONE)
        return false;
    f->owner = QM_OWNER_GONE;
    qm_lifecycle_decide(record, event, f, &gone);
    f->owner = QM_OWNER_ALIVE;
    qm_lifecycle_decide(record, event, f, &alive);
    return gone.row == alive.row;
}

bool
qm__engine_facts(qm_engine *e, const qm_record *record, qm_event event,
                 qm_facts *facts, GError **error)
{
    qm_facts f = own_facts(e);

    f.restore = see_policy(e, record);
    if (!is_bystander(e, record, event, &f) &&
        (!see_owner(e, record, &f.owner, error) ||
         !see_domain(e, event, &f.domain, error)))
        return false;
    if (qm_lifecycle_needs_image(record, event, &f) &&
        !see_image(e, record, &f, error))
        return false;
    *facts = f;
    return true;
}

/* --- writing ------------------------------------------------------------- */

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
               int64_t deadline, qm_decision *d, GError **error)
{
    const qm_record before = e->record;
    qm_facts facts = own_facts(e);
    qm_ev_type outage = QM_EV_UNKNOWN;

    qm__vault_set_deadline(e->vault, qm__engine_call(e, deadline));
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
    if (figures->decide == NULL) /* it may wait for the CIB */
        outage = qm__engine_mark_outage(e, &before, d);
    qm__vault_set_deadline(e->vault, qm__engine_call(e, deadline));
    if (!write_next(e, d->row, &d->next, figures, error))
        return false;
    if (figures->decide == NULL)
        qm__engine_record_end(e, &before, outage);
    qm__engine_report(e, "record", "%s -> %s, generation %" PRIu64 ": %s",
                      qm_state_name(d->row->from), qm_state_name(d->row->to),
                      d->next.generation, d->next.cause);
    return true;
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

    if (e->record.time_us > g_get_real_time() + QM_S)
        qm__reconcile_request(); /* see pacemaker/migration-history.h */
    for (int i = 0;; i++) {
        g_autoptr(GError) why = NULL;
        qm_decision d;

        if (try_transition(e, event, figures != NULL ? figures : &none,
                           deadline, &d, &why)) {
            qm__engine_time_vault(e);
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
