/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Rates the nodes from the facts that they publish, and asks Pacemaker's
 * scheduler what it would do with each of them.
 */
#include "config.h"
#include <string.h>
#include "hosts.h"
#include "reboots.h"

static void
rate_node(const qm_move_survey *l, const char *node, qm_node_rating *h)
{
    *h = (qm_node_rating){.node = node,
                          .facts = qm__move_survey_facts(l, node),
                          .here = g_strcmp0(l->where, node) == 0,
                          .online = qm__told_is_online(l->told, node),
                          .rehearsal = qm__move_survey_rehearsal(l, node)};
    h->obstacle = g_strdup(qm__move_survey_obstacle(l, node, &h->doubt));
    if (h->facts != NULL)
        qm__move_survey_rate(l, node, h->facts, &h->rating);
}

/* Takes @text.  A certain obstacle replaces a doubt. */
static void
add_obstacle(qm_node_rating *h, char *text)
{
    char *before = h->doubt ? NULL : g_steal_pointer(&h->obstacle);

    g_free(h->obstacle);
    h->obstacle =
        before != NULL ? g_strconcat(before, "; ", text, NULL) : g_strdup(text);
    h->doubt = false;
    g_free(before);
    g_free(text);
}

static bool
simulate_move(const qm_move_survey *l, qm_node_rating *h)
{
    const qm_move_query query = {.vm = l->target->resource, .node = h->node};

    if (g_strcmp0(l->next, h->node) != 0)
        return qm__plan_move(l->planner, &query, &h->effects, &h->error);
    h->effects = g_ptr_array_ref(l->next_effects);
    return true;
}

static void
simulate_node(gpointer item, gpointer data)
{
    const qm_hosts_result *r = data;
    const qm_move_survey *l = &r->survey;
    const char *vm = l->target->resource;
    qm_node_rating *h = item;
    g_autofree char *node = NULL;

    if (h->here || (h->obstacle != NULL && !h->doubt) ||
        (qm__simulation_node(l->planner->base, vm) != NULL &&
         !simulate_move(l, h)))
        return;
    /* Where Pacemaker would pick no node by itself, none is a yes. */
    if (r->failover == NULL)
        h->no_failover = g_strdup(r->no_failover);
    else if (strcmp(r->failover, h->node) != 0 &&
             !qm__plan_failover(l->planner, vm, h->node, &node, &h->no_failover,
                                &h->error))
        return;
    h->can_fail_over = h->no_failover == NULL;
}

static void
judge_move(const qm_move_survey *l, qm_node_rating *h)
{
    const char *vm = l->target->resource;
    char *why = qm__effects_migrate(h->effects, vm)
                    ? qm__move_survey_refusal(l, h->node)
                    : NULL;

    if (why == NULL) {
        why = qm__effects_harm(h->effects);
        h->can_force = why != NULL && qm__effects_can_force(h->effects, vm);
    }
    h->can_move = why == NULL;
    if (why != NULL)
        add_obstacle(h, g_strconcat("no migration: ", why, NULL));
    g_free(why);
}

/* Where Pacemaker ignores capacity, the agent still refuses the VM. */
static void
check_memory(qm_hosts_result *r)
{
    const qm_capacity *c = r->survey.planner->spread->c;

    QM_EACH_IN (const qm_capacity_user, u, c->users) {
        g_autoptr(GPtrArray) stranded = NULL;
        g_autofree char *fix = NULL;

        if (r->failover == NULL || u->node < 0 ||
            !qm__same(u->id, r->survey.target->resource))
            continue;
        stranded = qm__capacity_without(c, u->node, &fix);
        if (qm__ids_contain(stranded, u->id)) {
            g_clear_pointer(&r->failover, g_free);
            r->no_failover = g_strdup(QM_NO_MEMORY);
        }
    }
}

static bool
simulate_all(const qm_op_context *ctx, qm_hosts_result *r, GError **error)
{
    g_autoptr(GPtrArray) effects = g_ptr_array_new();
    const qm_move_survey *l = &r->survey;

    qm__planner_query_quorum(ctx, l->planner);
    if (!qm__plan_failover(l->planner, l->target->resource, NULL, &r->failover,
                           &r->no_failover, error))
        return false;
    check_memory(r);
    qm__for_each_parallel(r->nodes, simulate_node, r);
    QM_EACH_ITEM (qm_node_rating, h, r->nodes) {
        if (h->error != NULL)
            return qm__propagate(error, &h->error);
        if (h->effects != NULL)
            g_ptr_array_extend(effects, h->effects, NULL, NULL);
    }
    qm__effects_find_reboots(ctx, effects, true);
    QM_EACH_ITEM (qm_node_rating, h, r->nodes) {
        if (h->effects != NULL)
            judge_move(l, h);
        if (h->no_failover != NULL)
            add_obstacle(h, g_strconcat(h->effects != NULL ? "no failover: "
                                                           : "no start: ",
                                        h->no_failover, NULL));
        h->next = g_strcmp0(l->next, h->node) == 0 &&
                  (h->can_move || h->obstacle == NULL);
    }
    return true;
}

static void
forecast(const qm_move_survey *l, qm_node_rating *h)
{
    qm_forecast f;

    if (l->target == NULL || h->here)
        return;
    qm__forecast_move(l, h->node, h->effects, &f);
    h->reboot = f.method == QM_METHOD_REBOOT;
    if (h->obstacle == NULL || (h->can_move && !h->doubt))
        h->pause_us = f.pause_us;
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
    qm_node_rating *h = p;

    qm__facts_free(h->facts);
    g_free(h->obstacle);
    g_free(h->no_failover);
    g_clear_pointer(&h->effects, g_ptr_array_unref);
    g_clear_error(&h->error);
}

bool
qm__op_hosts(const qm_op_context *ctx, const char *vm, qm_hosts_result *ret,
             GError **error)
{
    qm_move_survey *l = &ret->survey;

    if (!qm__move_survey_read(ctx, vm, true, l, error) ||
        !qm__move_survey_choose(l, error))
        return false;
    qm__move_survey_query_qemu(ctx, l);
    ret->nodes = qm__items_new(sizeof(qm_node_rating), clear_node);
    QM_EACH_STRING (node, qm__told_nodes(l->told)) {
        qm_node_rating h;

        rate_node(l, node, &h);
        g_array_append_val(ret->nodes, h);
    }
    if (l->planner != NULL && !simulate_all(ctx, ret, error))
        return false;
    QM_EACH_ITEM (qm_node_rating, h, ret->nodes)
        forecast(l, h);
    g_array_sort(ret->nodes, best_first);
    return true;
}

void
qm__hosts_result_clear(qm_hosts_result *result)
{
    g_clear_pointer(&result->nodes, g_array_unref);
    g_clear_pointer(&result->failover, g_free);
    g_clear_pointer(&result->no_failover, g_free);
    qm__move_survey_clear(&result->survey);
}

bool
qm__op_capacity(const qm_op_context *ctx, qm_snapshot *ret, GError **error)
{
    if (!qm__snapshot_read(ctx, ret, error))
        return false;
    qm__snapshot_add_capacity(ret);
    return qm__snapshot_simulate(ctx, ret, true, error);
}
