/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * An action that ends within seconds never queries Pacemaker.  A query stalls a
 * copy, so a slow one is repeated less often.
 */
#include "config.h"
#include "base/fail.h"
#include "engine-private.h"
#include "give-way.h"
#include "pacemaker/failover.h"

#define INTERVAL     (3 * QM_S)
#define INTERVAL_MAX (8 * QM_S)
#define QUERY_TIME   (5 * QM_S)
#define QUERY_SHARE  20 /* one part in so many of the action's time */

bool
qm__engine_no_failover(qm_engine *e, GError **error)
{
    int64_t now = qm__now(), took;

    if (now >= MAX(e->next_query, e->began + INTERVAL)) {
        g_clear_error(&e->failover);
        (void) qm__cluster_no_failover(e->resource,
                                       MIN(now + QUERY_TIME, e->t.fallback),
                                       &e->failover); /* that is the result */
        took = qm__now() - now;
        e->next_query =
            qm__deadline_in(CLAMP(took * QUERY_SHARE, INTERVAL, INTERVAL_MAX));
    }
    return e->failover == NULL ||
           qm__fail(error, QM_ERROR_CANCELLED, "%s", e->failover->message);
}

bool
qm__engine_may_continue(void *engine, GError **error)
{
    qm_engine *e = engine;
    g_autoptr(GError) why = NULL;

    if (e->give_way == NULL || qm__engine_no_failover(e, &why))
        return true;
    if (e->give_way(e, &why))
        return qm__fail(error, QM_ERROR_CANCELLED, "%s", why->message);
    e->give_way = NULL;
    return true;
}
