/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A migration that times out becomes a stop, and a stop that times out costs
 * the guest its memory.  So the limit applies only to a migration whose guest
 * runs, and yields to its timeout and to those that wait for its turn to end.
 */
#include "config.h"
#include <inttypes.h>
#include "base/daemon.h"
#include "engine/job-record.h"
#include "base/each.h"
#include "base/strv.h"
#include "events/operations.h"
#include "speed-limit.h"
#include "virt/vm-load.h"
#include "engine/state/queue.h"

#define UPDATE_EVERY (200 * QM_MS)
#define SPEED_MIN    (UINT64_C(1) << 20)  /* libvirt's unit */
#define MEASURE_MAX  (UINT64_C(64) << 30) /* more takes the kernel too long */

/* This migration's share of the --bandwidth of @op; 0: it has none. */
static uint64_t
share_of(const qm_engine *e, const qm_running_op *op, unsigned sharers)
{
    const qm_job *job = qm__hints_job(e->migration.hints);
    g_autofree char *from = g_strconcat("from=", job->source_name, NULL),
                    *to = g_strconcat("to=", job->target_name, NULL);
    g_auto(GStrv) words = g_strsplit(op->limit ?: "", " ", -1);

    if (words[0] == NULL)
        return 0;
    if (qm__strv_has(words + 1, job->resource))
        sharers = MIN(sharers, g_strv_length(words + 1));
    else if (!qm__strv_has(words + 1, from) && !qm__strv_has(words + 1, to))
        return 0;
    return MAX(g_ascii_strtoull(words[0], NULL, 10) / sharers, SPEED_MIN);
}

static uint64_t
configured(const qm_engine *e)
{
    g_autofree char *node = qm__node_speed();
    unsigned sharers = e->job.turn != NULL ? qm__turn_sharers(e->job.turn) : 1;
    g_autoptr(GArray) ops = NULL;
    uint64_t speed;

    if (sharers == 0)
        return 0;
    speed = qm__params_speed(&e->params, node, sharers);
    ops = qm__ops_of_cluster();
    QM_EACH_ITEM (const qm_running_op, op, ops)
        speed = qm__speed_min(speed, share_of(e, op, sharers));
    return speed;
}

static uint64_t
current(const qm_engine *e)
{
    uint64_t speed = qm__passed(e->save.limit.until) ? 0 : configured(e);

    return speed != 0 ? MAX(speed, e->save.limit.least) : 0;
}

uint64_t
qm__speed_limit_begin(qm_engine *e, int64_t until)
{
    int64_t time = qm__remaining(until) / 3 * 2;
    uint64_t bytes = e->dom->memory, speed;

    e->save.limit.until = 0;
    if (e->migration.transport == NULL || e->save.copy == QM_COPY_PAUSED ||
        time < QM_S || (speed = configured(e)) == 0)
        return 0;
    if (bytes <= MEASURE_MAX)
        bytes = MIN(bytes, qm__vm_touched_memory(e->vm));
    e->save.limit.until = qm__deadline_in(time);
    e->save.limit.least = bytes / (uint64_t) (time / QM_S);
    qm__engine_report(e, "limit", "%" PRIu64 " MiB/s%s",
                      MAX(speed, e->save.limit.least) >> 20,
                      e->save.limit.least >> 20 > speed >> 20
                          ? ", because the timeout is too short for less"
                          : "");
    return MAX(speed, e->save.limit.least);
}

void
qm__speed_limit_update(qm_engine *e, int64_t until)
{
    int64_t deadline;

    if (!qm__passed(e->save.limit.next))
        return;
    e->save.limit.next = qm__deadline_in(UPDATE_EVERY);
    /* That of a command on another node may arrive after the copy has begun. */
    if (e->save.limit.until == 0 && qm__speed_limit_begin(e, until) == 0)
        return;
    /* Then it has only the time of migrate_to. */
    if (e->migration.precopy &&
        qm__job_is_asked(qm__engine_uuid(e), QM_SLOT_GUEST, &deadline) &&
        deadline > 0)
        e->save.limit.until = MIN(deadline, e->save.limit.until);
    qm__live_limit(e->save.live, current(e));
}
