/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/* The steps of a destination's worker that all transports share. */
#include "config.h"
#include "base/crash.h"
#include "engine/access/vault/image-readers.h"
#include "engine/boot/admission.h"
#include "engine/access/file/nfs-unblock.h"
#include "engine/firmware/firmware.h"
#include "engine/job-record.h"
#include "transport.h"

#define UNLOCK_AT_MOST QM_S
#define CLOCK_AT_MOST  QM_S
#define CLEAR_EVERY    (500 * QM_MS)
#define FINISH_AT_MOST (20 * QM_MS) /* for the rest of what a commit writes */
#define FINISH_EVERY   QM_MS

bool
qm__receive_can_read(qm_engine *e, const qm_message *offer, GError **error)
{
    return qm__engine_need_xml(e, error) && qm__engine_need_key(e, error) &&
           qm__engine_check_mark(e, offer->job.source_name,
                                 offer->offer.key_mark, error) &&
           (!qm__transport_kind(offer->job.direct)->uses_image ||
            qm__readers_check_self(e, error));
}

bool
qm__receive_prepare(qm_engine *e, const qm_message *offer, GError **error)
{
    int64_t until = qm__transport_ready_by(e, qm__engine_storage(e));

    qm__room_keep(qm__engine_uuid(e));
    if (!qm__receive_can_read(e, offer, error) || !qm__engine_admit(e, error) ||
        !qm__engine_note(e, 0, error) || !qm__firmware_fetch(e, false, error) ||
        !qm__disks_need_notes(e, error) ||
        !qm__disks_standby(e, until, error) ||
        !qm__disks_check_identity(e, qm__engine_call(e, e->t.end), error))
        return false;
    e->urgent = false;
    qm__engine_need_fencing(e);
    qm__engine_recall_disks(e);
    qm__vault_prepare(e->vault);
    e->migration.source_ahead = qm__hints_source_clock(
        e->migration.hints, qm__deadline_in(CLOCK_AT_MOST));
    qm__hints_phase(e->migration.hints, QM_PHASE_READY, NULL);
    QM_CRASH_POINT("ready");
    return true;
}

/* The record says SAVED as soon as its first copy does. The entry in the
 * history is what the source writes last: who takes the vault before cuts it
 * off. One that died in between is not waited for. */
void
qm__receive_let_source_finish(qm_engine *e)
{
    int64_t until = qm__deadline_in(FINISH_AT_MOST);
    qm_history entry;

    while (!qm__vault_has_lock(e->vault) &&
           !qm__vault_history_at(e->vault, e->record.sequence, &entry) &&
           !qm__passed(until))
        g_usleep(FINISH_EVERY);
}

bool
qm__receive_await_unlock(qm_engine *e, qm_right_fn right)
{
    return qm__vault_has_lock(e->vault) &&
           qm__engine_acquire(e, right, qm__deadline_in(UNLOCK_AT_MOST), NULL);
}

/* A libvirtd that has just crashed will be back.  Meanwhile an action that
 * waits for the lock ends this worker, and clears up itself. */
static bool
clear_later(qm_engine *e)
{
    qm__job_expendable(qm__engine_uuid(e));
    while (!qm__engine_clear(e, e->t.end, NULL)) {
        if (qm__passed(e->t.end))
            return false;
        g_usleep(CLEAR_EVERY);
    }
    qm__engine_report(e, "receive", "the paused domain is gone");
    return true;
}

bool
qm__receive_drop(qm_engine *e, const GError *cause)
{
    g_autoptr(GError) why = NULL;

    qm__job_alive(qm__engine_uuid(e)); /* and busy no more */
    if (!qm__engine_clear(e, e->t.end, &why)) {
        qm__engine_report(e, "receive", "cleanup failed: %s", why->message);
        qm__hints_phase(e->migration.hints, QM_PHASE_FAILED, cause->message);
        if (!clear_later(e))
            return false;
    }
    qm__local_remove(qm_vault_get_url(e->vault));
    return true;
}
