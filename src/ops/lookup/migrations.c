/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Combines the progress reports of migrations.  The two sides report in no
 * fixed order; the image id shows which of two migrations of a VM is the later
 * one.
 */
#include "config.h"
#include <poll.h>
#include <string.h>
#include "base/fail.h"
#include "base/timeouts.h"
#include "migrations.h"
#include "base/each.h"

/* Both sides answer within a few milliseconds, unless the migration keeps their
 * host busy. */
#define ANSWERS (600 * QM_MS)

GArray *
qm__migrations_new(void)
{
    return g_array_new(FALSE, TRUE, sizeof(qm_migration));
}

static qm_migration *
entry_for(GArray *moves, const qm_job *job)
{
    static const qm_migration none;

    QM_EACH_ITEM (qm_migration, m, moves) {
        const qm_job *known = m->has_source ? &m->source : &m->target;

        if (memcmp(known->uuid, job->uuid, QM_UUID_LEN) != 0)
            continue;
        /* A newer attempt for the same VM is another move. */
        if (qm__job_compare(job, known) > 0)
            *m = (qm_migration){.cancelling = m->cancelling};
        return qm__job_compare(job, known) >= 0 ? m : NULL;
    }
    g_array_append_val(moves, none);
    return &g_array_index(moves, qm_migration, moves->len - 1);
}

static void
record_message(GArray *moves, const qm_message *message)
{
    qm_migration *m = qm__migrations_of(moves, message->job.uuid);

    if (message->kind == QM_MESSAGE_CANCEL && m != NULL)
        m->cancelling = true;
    if (message->kind != QM_MESSAGE_PROGRESS)
        return;
    m = entry_for(moves, &message->job);
    if (m == NULL)
        return;
    if (message->job.side == QM_SIDE_SOURCE) {
        m->source = message->job;
        m->has_source = true;
        m->source_updated = qm__now();
    } else {
        m->target = message->job;
        m->has_target = true;
    }
    m->updated = qm__now();
    if (!qm__migration_ended(m))
        m->reached = qm__migration_phase(m);
    m->percent = qm__migration_percent(m);
}

bool
qm__migrations_receive(GArray *moves, qm_peer *peer, int64_t deadline,
                       bool (*enough)(const GArray *moves, void *opaque),
                       void *opaque, GError **error)
{
    for (;;) {
        struct pollfd p = {.fd = qm__peer_fd(peer), .events = POLLIN};
        qm_message message;

        while (qm__peer_next(peer, &message))
            record_message(moves, &message);
        if (qm__peer_lost(peer))
            return qm__fail(error, QM_ERROR_IO,
                            "lost the connection to corosync on this node");
        if (qm__passed(deadline) || (enough != NULL && enough(moves, opaque)))
            return true;
        if (poll(&p, 1, qm__remaining_ms(deadline)) < 0)
            return true; /* a signal: the caller checks */
    }
}

static const qm_job *
job_of(const qm_migration *m)
{
    return m->has_source ? &m->source : &m->target;
}

/* A resource id may equal another VM's name; the resource wins. */
qm_migration *
qm__migrations_find(const GArray *moves, const char *name)
{
    qm_migration *found = NULL;

    QM_EACH_ITEM (qm_migration, m, moves) {
        if (strcmp(job_of(m)->resource, name) == 0)
            return m;
        if (found == NULL && strcmp(job_of(m)->name, name) == 0)
            found = m;
    }
    return found;
}

qm_migration *
qm__migrations_of(const GArray *moves, const uint8_t *uuid)
{
    QM_EACH_ITEM (qm_migration, m, moves)
        if (memcmp(job_of(m)->uuid, uuid, QM_UUID_LEN) == 0)
            return m;
    return NULL;
}

const qm_job *
qm__migration_lead(const qm_migration *m)
{
    if (!m->has_source)
        return &m->target;
    /* After the commit the destination's side counts. */
    if (m->has_target && m->source.phase >= QM_PHASE_COMMITTED &&
        m->source.phase <= QM_PHASE_DONE)
        return &m->target;
    return &m->source;
}

qm_phase
qm__migration_phase(const qm_migration *m)
{
    const qm_job *lead = qm__migration_lead(m);
    bool committed = m->has_source && lead == &m->target;

    return MAX(lead->phase, MAX(m->reached, committed ? QM_PHASE_COMMITTED
                                                      : QM_PHASE_PREPARE));
}

unsigned
qm__migration_percent(const qm_migration *m)
{
    const qm_job *job = qm__migration_lead(m);
    qm_phase phase = qm__migration_phase(m);

    if (phase >= QM_PHASE_COMMITTED && phase <= QM_PHASE_DONE)
        return MAX(m->percent, phase == QM_PHASE_DONE ? 100 : 99);
    if (job->total == 0 || job->phase < QM_PHASE_COPY)
        return m->percent;
    return MAX(m->percent, (unsigned) MIN(99, job->bytes * 100 / job->total));
}

bool
qm__migration_ended(const qm_migration *m)
{
    return qm__phase_ended(qm__migration_lead(m)->phase);
}

bool
qm__migration_is_outcome(const qm_migration *m, const qm_job *asked,
                         const char *node, bool waited)
{
    if (strcmp(node, asked->target_name) == 0)
        return true;
    if (m == NULL || !m->has_source)
        return waited; /* its rules may not allow it */
    /* Between migrate_to and migrate_from, Pacemaker appears idle and still
     * shows the VM on the source. */
    if (m->source.phase == QM_PHASE_DONE)
        return waited || strcmp(node, asked->source_name) != 0;
    return qm__phase_ended(m->source.phase);
}

bool
qm__migrations_query(GArray *moves, qm_peer *peer, GError **error)
{
    static const qm_message query = {.kind = QM_MESSAGE_QUERY};
    int64_t deadline = qm__deadline_in(ANSWERS);

    qm__peer_send(peer, &query);
    return qm__migrations_receive(moves, peer, deadline, NULL, NULL, error);
}
