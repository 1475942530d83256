/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "virt/health-report.h"
#include "pacemaker/cib.h"
#include "pacemaker/quorum.h"
#include "cluster-state.h"

bool
qm__snapshot_read(const qm_op_context *ctx, qm_snapshot *ret, GError **error)
{
    *ret = (qm_snapshot){0};
    if (qm__cib_load(qm__op_deadline(ctx), &ret->cib, error) &&
        qm__status_load(qm__op_deadline(ctx), &ret->monitor, error))
        return true;
    qm__snapshot_clear(ret);
    return false;
}

/* Three or more nodes that are all online can lose any one. */
static bool
may_lose_quorum(const qm_status *monitor)
{
    unsigned online = 0, all = 0;

    QM_EACH (n, monitor->hosts) {
        all++;
        online += n->online;
    }
    return online < MAX(all, 3);
}

void
qm__snapshot_add_reports(const qm_op_context *ctx, qm_snapshot *s)
{
    if (s->cib == NULL)
        return;
    s->told = qm__told_read(s->cib);
    s->readiness = qm__readiness_read(s->told, g_get_real_time());
    s->capacities =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
    (void) qm__cluster_get_told(QM_ATTRIBUTE_HEALTH, qm__op_deadline(ctx),
                                &s->health, NULL); /* else unknown */
    (void) qm__watchdog_load(s->cib, qm__op_deadline(ctx), &s->watchdog,
                             NULL); /* likewise */
    if (may_lose_quorum(s->monitor))
        (void) qm__quorum_needs(qm__op_deadline(ctx), &s->quorum_needs,
                                NULL); /* likewise */
}

void
qm__snapshot_clear(qm_snapshot *s)
{
    g_clear_pointer(&s->cib, qm__cib_unref);
    g_clear_pointer(&s->monitor, qm__status_free);
    g_clear_pointer(&s->readiness, qm__readiness_free);
    g_clear_pointer(&s->told, qm__told_free);
    g_clear_pointer(&s->health, g_hash_table_unref);
    g_clear_pointer(&s->quorum_needs, g_strfreev);
    g_clear_pointer(&s->capacities, g_hash_table_unref);
}
