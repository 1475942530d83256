/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: Pacemaker learns of a guest's failure once, whether a monitor or
 * quickmigd finds it first.
 */
#include "config.h"
#include "agent.h"
#include "base/log.h"
#include "base/runtime.h"
#include "pacemaker/cib.h"
#include "pacemaker/cluster.h"
#include "pacemaker/fail-count.h"

#define CANCEL_TIME (5 * QM_S)  /* for Pacemaker to act on a report */
#define RECORD_TIME (20 * QM_S) /* for a reported failure to reach the CIB */
#define QUERY_TIME  (5 * QM_S)

/* Pacemaker drops a failure whose failure-timeout ends during a long
 * transition, and its executor reports only a result that has changed. */
static void
report_if_forgotten(const qm_agent *a, const qm_local *note)
{
    int64_t deadline = qm__deadline_in(QUERY_TIME);
    g_autoptr(qm_cluster) cluster = NULL;
    g_autoptr(qm_cib) cib = NULL;
    g_autoptr(GError) why = NULL;
    qm_failure_report failure = {.resource = a->resource};

    if (!qm__cluster_open(deadline, &cluster, NULL) ||
        !qm__cib_snapshot(deadline, &cib, NULL))
        return; /* the next monitor asks again */
    failure.node = qm__cluster_self(cluster)->name;
    if (!qm__failure_is_forgotten(cib, a->resource, failure.node))
        return;
    qm__warning("VM %s: its failure expired before Pacemaker recovered it: "
                "reporting it again",
                note->name);
    if (!qm__failure_report(&failure, &why))
        qm__warning("VM %s: %s; run crm_resource --refresh -r %s", note->name,
                    why->message, a->resource);
    qm__failure_correct_count(&failure);
}

/* quickmigd reports the same failure, or stops a guest that is to stay off.
 * Pacemaker then cancels this monitor, whose result would count once more. */
void
qm__after_failed_monitor(const qm_agent *a, bool ended, int64_t deadline)
{
    g_auto(qm_local) note = {0};

    if (!qm__local_read(a->params.vault, &note, NULL))
        return;
    if (qm__local_failure_age(note.uuid) > RECORD_TIME)
        report_if_forgotten(a, &note);
    if ((ended && a->params.stays_off) ||
        !qm__local_claim_failure(note.uuid, QM_FOUND_BY_MONITOR)) {
        qm__info("waiting for quickmigd to notify Pacemaker");
        g_usleep((gulong) MIN(CANCEL_TIME, qm__remaining(deadline)));
        /* A guest that is to stay off has no claim yet that dates its end. */
        (void) qm__local_claim_failure(note.uuid, QM_FOUND_BY_MONITOR);
    }
}
