/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The count is local to the node, because the cause may be.
 */
#include "config.h"
#include "base/cause.h"
#include "base/daemon.h"
#include "base/key-file.h"
#include "base/refuse.h"
#include "crash-loop.h"
#include "engine/engine-private.h"
#include "pacemaker/cib.h"
#include "pacemaker/fail-count.h"

#define NOTE      "crashes"
#define LIMIT     5
#define EARLY_S   60            /* after the boot */
#define FORGOTTEN (1800 * QM_S) /* longer than any retry's delay */

typedef struct {
    unsigned count; /* early ones in a row */
    int64_t last;
    bool pending; /* no start has followed the last one */
} crashes;

static const qm_key keys[] = {
    QM_KEY("count", crashes, count),
    QM_KEY("last", crashes, last),
    QM_KEY("pending", crashes, pending),
    {0},
};

static crashes
load(const qm_engine *e)
{
    g_autofree char *path = qm__vm_path(qm__engine_uuid(e), NOTE);
    crashes c = {0};

    return qm__keys_load(path, NOTE, keys, &c) &&
                   !qm__passed(c.last + FORGOTTEN)
               ? c
               : (crashes){0};
}

static bool
save(const qm_engine *e, const crashes *c)
{
    g_autofree char *path = qm__vm_path(qm__engine_uuid(e), NOTE);

    return qm__keys_save(path, NOTE, keys, c, NULL);
}

void
qm__crash_loop_count(const qm_engine *e, const qm_record *before)
{
    bool early = qm__cause_of_record(before->cause) == QM_CAUSE_BOOTED &&
                 g_get_real_time() - before->time_us < EARLY_S * QM_S;
    const crashes c = {early ? load(e).count + 1 : 0, qm__now(), true};

    (void) save(e, &c); /* else it is restarted at once */
}

/* The administrator's threshold and on-fail policy take precedence. */
static bool
may_fail_start(qm_engine *e)
{
    g_autoptr(qm_cib) cib = NULL;

    return e->scheduled && e->job.kind != QM_JOB_QUEUED_START &&
           qm__daemon_runs() &&
           qm__cib_snapshot(qm__engine_call(e, e->t.work), &cib, NULL) &&
           qm__start_may_be_retried(cib, e->resource) &&
           qm__cib_meta(cib, qm__cib_primitive(cib, e->resource),
                        "migration-threshold") == NULL;
}

bool
qm__crash_loop_check(qm_engine *e, GError **error)
{
    crashes c = load(e);

    if (e->record.state != QM_STATE_OFF || c.count < LIMIT || !c.pending)
        return true;
    c.pending = false;
    if (!save(e, &c) || !may_fail_start(e))
        return true;
    return qm__refuse(error,
                      "the guest has ended within %d s of its last %u boots "
                      "here; check its console. The start is retried later",
                      EARLY_S, c.count);
}
