/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Takes the VM's lock on this node, and the right to write its vault.
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "base/crash.h"
#include "engine/access/file/nfs-unblock.h"
#include "engine/engine-private.h"
#include "image/stream.h"
#include "engine/job-record.h"
#include "vault/long-cause.h"

#define LOCK_LOOK (100 * QM_MS) /* how often its holder is looked at */

/* For what is read of it without a deadline of its own. */
void
qm__engine_time_vault(qm_engine *e)
{
    qm__vault_set_deadline(e->vault, MAX(e->t.work, qm__engine_storage(e)));
}

static bool
get_lock(qm_engine *e, const uint8_t *uuid, qm_newcomer who, int64_t deadline,
         GError **error)
{
    g_autofree char *path = qm__slot_path(uuid, QM_SLOT_GUEST);
    /* A worker is silent during each call, which a slow host prolongs. */
    const qm_contender c = {who, e->migration.purpose, e->t.storage, e->t.call};

    for (;;) {
        g_autoptr(GError) why = NULL;
        int64_t until = MIN(deadline, qm__deadline_in(LOCK_LOOK));
        qm_job_rule done = qm__job_contend(uuid, QM_SLOT_GUEST, &c);

        if (done == QM_RULE_FINISH)
            qm__engine_report(e, "precopy", "told to finish the copy");
        if (done == QM_RULE_KILL)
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
qm__engine_lock_vm(qm_engine *e, const uint8_t *uuid, qm_newcomer who,
                   int64_t deadline, GError **error)
{
    g_autofree char *dir = qm__vm_path(uuid, NULL);

    if (e->lock != NULL)
        return true;
    if (!qm__runtime_prepare(uuid, error) ||
        !get_lock(e, uuid, who, deadline, error))
        return false;
    QM_CRASH_POINT("locked");
    qm__fifo_sweep(dir);
    return true;
}

bool
qm__engine_lock(qm_engine *e, qm_newcomer who, int64_t deadline, GError **error)
{
    if (e->lock != NULL)
        return true;
    if (!qm__engine_lock_vm(e, qm__engine_uuid(e), who, deadline, error))
        return false;
    qm__engine_time_vault(e); /* its deadline was that of its opening */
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
    path = qm__slot_path(uuid, QM_SLOT_GUEST);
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

/* It tells other nodes which fencing is too old to prove anything. */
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
    e->start.locked_out = g_error_matches(why, QM_ERROR, QM_ERROR_BUSY);
    if (ok)
        qm__engine_time_vault(e);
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

bool
qm__is_lost(const GError *error)
{
    return g_error_matches(error, QM_ERROR, QM_ERROR_LOST) ||
           g_error_matches(error, QM_ERROR, QM_ERROR_CONFLICT);
}
