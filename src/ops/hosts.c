/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Rates the nodes from the facts that they publish.
 */
#include "config.h"
#include "cluster-status.h"
#include "hosts.h"

static void
rate_node(const qm_move_survey *l, const char *node, qm_node_rating *h)
{
    *h = (qm_node_rating){.node = node,
                          .facts = qm__move_survey_facts(l, node),
                          .here = g_strcmp0(l->where, node) == 0,
                          .next = g_strcmp0(l->next, node) == 0,
                          .online = qm__told_is_online(l->told, node)};
    h->obstacle = qm__move_survey_obstacle(l, node, &h->doubt);
    if (h->facts != NULL)
        qm__move_survey_rate(l, node, h->facts, &h->rating);
    if (l->target != NULL && !h->here && h->obstacle == NULL) {
        qm_forecast f;

        qm__forecast_move(l, node, &f);
        h->pause_us = f.pause_us;
    }
}

static gint
best_first(gconstpointer a, gconstpointer b)
{
    const qm_node_rating *x = a, *y = b;

    if ((x->obstacle == NULL) != (y->obstacle == NULL))
        return x->obstacle != NULL ? 1 : -1;
    if (x->next != y->next)
        return x->next ? -1 : 1;
    return (x->rating.all < y->rating.all) - (x->rating.all > y->rating.all);
}

static void
clear_node(gpointer p)
{
    qm__facts_free(((qm_node_rating *) p)->facts);
}

bool
qm__op_hosts(const qm_op_context *ctx, const char *vm, qm_hosts_result *ret,
             GError **error)
{
    if (!qm__move_survey_read(ctx, vm, &ret->survey, error))
        return false;
    ret->nodes = g_array_new(FALSE, FALSE, sizeof(qm_node_rating));
    g_array_set_clear_func(ret->nodes, clear_node);
    for (const char *const *node = qm__told_nodes(ret->survey.told);
         *node != NULL; node++) {
        qm_node_rating h;

        rate_node(&ret->survey, *node, &h);
        g_array_append_val(ret->nodes, h);
    }
    g_array_sort(ret->nodes, best_first);
    return true;
}

void
qm__hosts_result_clear(qm_hosts_result *result)
{
    g_clear_pointer(&result->nodes, g_array_unref);
    qm__move_survey_clear(&result->survey);
}

bool
qm__op_capacity(const qm_op_context *ctx, qm_capacity **ret, GError **error)
{
    qm_snapshot snapshot;

    if (!qm__snapshot_read(ctx, &snapshot, error))
        return false;
    *ret = qm__capacity_read(snapshot.cib, snapshot.monitor);
    qm__snapshot_clear(&snapshot);
    return true;
}
