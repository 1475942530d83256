/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Cancels a migration.  Only its source decides whether that is still possible.
 */
#include "config.h"
#include "cancel.h"
#include "ops/lookup/migrations.h"

#define TRIES 3 /* queries before concluding that there is no migration */

/* The source's phase; COUNT: unknown.  A source that has finished no longer
 * answers, but a destination takes over only after the commit. */
static qm_phase
source_phase(const qm_migration *m)
{
    if (m == NULL)
        return QM_PHASE_COUNT;
    if (m->has_source)
        return m->source.phase;
    return m->target.phase == QM_PHASE_TAKEOVER ||
                   m->target.phase == QM_PHASE_DONE
               ? QM_PHASE_COMMITTED
               : QM_PHASE_COUNT;
}

static bool
is_decided(const GArray *moves, void *opaque)
{
    const char *const *vm = opaque;
    qm_phase phase = source_phase(qm__migrations_find(moves, *vm));

    return phase == QM_PHASE_COMMITTED || qm__phase_ended(phase);
}

static bool
check_outcome(const char *name, const qm_migration *m, qm_job *ret,
              GError **error)
{
    const qm_job *job = m->has_source ? &m->source : &m->target;

    switch (source_phase(m)) {
    case QM_PHASE_CANCELLED:
    case QM_PHASE_FAILED:
        *ret = *job;
        return true;
    case QM_PHASE_COMMITTED:
    case QM_PHASE_DONE:
        return qm__fail(
            error, QM_ERROR_REFUSED,
            "too late: the state of %s is saved, and its move to %s completes",
            name, job->target_name);
    default:
        return qm__fail(
            error, QM_ERROR_TIMEOUT,
            "%s does not answer: see quickmig status %s, and the log "
            "on %s",
            job->source_name, name, job->source_name);
    }
}

bool
qm__op_cancel(const qm_op_context *ctx, const char *vm, qm_job *ret,
              GError **error)
{
    g_autoptr(GArray) moves = qm__migrations_new();
    g_autoptr(qm_peer) peer = NULL;

    qm_message cancel = {.kind = QM_MESSAGE_CANCEL};
    const qm_migration *m;

    if (!qm__peer_open(false, qm__op_deadline(ctx), &peer, error))
        return false;
    for (unsigned i = 0; i < TRIES && qm__migrations_find(moves, vm) == NULL;
         i++)
        if (!qm__migrations_query(moves, peer, error))
            return false;
    m = qm__migrations_find(moves, vm);
    if (m == NULL || qm__migration_ended(m))
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "no migration of %s is in progress", vm);
    cancel.job = *qm__migration_lead(m);
    g_snprintf(cancel.job.text, sizeof cancel.job.text, "quickmig cancel on %s",
               g_get_host_name());
    qm__peer_send(peer, &cancel);
    if (!qm__migrations_receive(moves, peer, qm__op_deadline(ctx), is_decided,
                                &vm, error))
        return false;
    return check_outcome(vm, qm__migrations_find(moves, vm), ret, error);
}
