/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "virt/health-report.h"
#include "pacemaker/cib.h"
#include "pacemaker/quorum.h"
#include "cluster-state.h"
#include "dependencies.h"

bool
qm__snapshot_read(const qm_op_context *ctx, qm_snapshot *ret, GError **error)
{
    *ret = (qm_snapshot){0};
    qm__read_cache_renew();
    if (qm__op_cib(ctx, &ret->cib, error) &&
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
    qm__snapshot_add_capacity(s);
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
    g_clear_pointer(&s->failures, g_array_unref);
    g_clear_pointer(&s->capacity, qm__capacity_free);
}

/* --- node failures ------------------------------------------------------- */

void
qm__for_each_parallel(GArray *array, GFunc function, gpointer data)
{
    GThreadPool *pool = g_thread_pool_new(
        function, data, (gint) g_get_num_processors(), FALSE, NULL);
    guint size = g_array_get_element_size(array);

    /* If a thread cannot be started, the item waits for a running one. */
    for (guint i = 0; i < array->len; i++)
        (void) g_thread_pool_push(pool, array->data + (gsize) i * size, NULL);
    g_thread_pool_free(pool, FALSE, TRUE);
}

static void
clear_failure(gpointer p)
{
    qm_node_failure_plan *f = p;

    g_ptr_array_unref(f->without_room);
    g_clear_pointer(&f->stopped, g_ptr_array_unref);
    qm__simulation_free(f->after);
    g_free(f->memory_fix);
    g_clear_error(&f->error);
}

void
qm__snapshot_add_capacity(qm_snapshot *s)
{
    s->capacity = qm__capacity_read(s->cib, s->monitor);
    s->failures = qm__items_new(sizeof(qm_node_failure_plan), clear_failure);
    for (guint i = 0; i < s->capacity->nodes->len; i++) {
        qm_node_failure_plan f = {.node = s->capacity->nodes->pdata[i]};

        f.without_room =
            qm__capacity_without(s->capacity, (int) i, &f.memory_fix);
        g_array_append_val(s->failures, f);
    }
}

static void
simulate_failure(gpointer item, gpointer planner)
{
    qm_node_failure_plan *f = item;

    if (qm__plan_failure(planner, f->node->name, &f->stopped, &f->after,
                         &f->error))
        QM_EACH_IN (const qm_effect, e, f->stopped)
            if (e->capacity)
                g_ptr_array_add(f->without_room, e->resource);
}

static bool
are_vms_coupled(const qm_cib *cib)
{
    QM_EACH (r, cib->primitives) {
        g_autoptr(GArray) others = r->vm ? qm__dependencies_read(cib, r) : NULL;

        if (r->vm && (others->len > 0 || qm__cib_counts_capacity(cib)))
            return true;
    }
    return false;
}

bool
qm__snapshot_simulate(const qm_op_context *ctx, qm_snapshot *s, bool always,
                      GError **error)
{
    g_autoptr(qm_planner) p = NULL;
    g_autoptr(GError) why = NULL;

    s->coupled = are_vms_coupled(s->cib);
    if (!always && !s->coupled)
        return true;
    if (!qm__planner_new(s->cib, &p, error))
        return false;
    if (!qm__quorum_needs(qm__op_deadline(ctx), &p->quorum, &why) && always)
        qm__op_warn(ctx, "a loss of quorum is not considered: %s",
                    why->message);
    qm__for_each_parallel(s->failures, simulate_failure, p);
    QM_EACH_ITEM (qm_node_failure_plan, f, s->failures)
        if (f->error != NULL)
            return qm__propagate(error, &f->error);
    return true;
}
