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

/* Each node takes several runs of the scheduler, so they share the CPUs. */
static void
for_each_parallel(GArray *array, GFunc function, gpointer data)
{
    GThreadPool *pool = g_thread_pool_new(
        function, data, (gint) g_get_num_processors(), FALSE, NULL);
    guint size = g_array_get_element_size(array);

    /* If a thread cannot be started, the item waits for a running one. */
    for (guint i = 0; i < array->len; i++)
        (void) g_thread_pool_push(pool, array->data + (gsize) i * size, NULL);
    g_thread_pool_free(pool, FALSE, TRUE);
}

/* --- hosts --------------------------------------------------------------- */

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

static bool
simulate_all(const qm_op_context *ctx, qm_hosts_result *r, GError **error)
{
    g_autoptr(GPtrArray) effects = g_ptr_array_new();
    const qm_move_survey *l = &r->survey;

    qm__planner_query_quorum(ctx, l->planner);
    if (!qm__plan_failover(l->planner, l->target->resource, NULL, &r->failover,
                           &r->no_failover, error))
        return false;
    for_each_parallel(r->nodes, simulate_node, r);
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
    ret->nodes = g_array_new(FALSE, FALSE, sizeof(qm_node_rating));
    g_array_set_clear_func(ret->nodes, clear_node);
    for (const char *const *node = qm__told_nodes(l->told); *node != NULL;
         node++) {
        qm_node_rating h;

        rate_node(l, *node, &h);
        g_array_append_val(ret->nodes, h);
    }
    if (l->planner != NULL && !simulate_all(ctx, ret, error))
        return false;
    for (guint i = 0; i < ret->nodes->len; i++)
        forecast(l, &g_array_index(ret->nodes, qm_node_rating, i));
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

/* --- capacity ------------------------------------------------------------ */

static void
simulate_failure(gpointer item, gpointer planner)
{
    qm_node_failure_plan *f = item;

    (void) qm__plan_failure(planner, f->node->name, &f->stopped,
                            &f->error); /* the caller checks the error */
}

/* With the default strategy Pacemaker ignores capacity and overcommits the
 * nodes, so there is nothing to ask it. */
static void
find_without_room(const qm_capacity *c, guint node, qm_node_failure_plan *f)
{
    g_autoptr(GPtrArray) users =
        qm__capacity_is_counted(c) ? NULL : qm__capacity_without(c, (int) node);

    for (guint i = 0; users != NULL && i < users->len; i++)
        g_ptr_array_add(f->without_room,
                        ((qm_capacity_user *) users->pdata[i])->id);
    QM_EACH_IN (const qm_effect, e, f->stopped)
        if (e->capacity)
            g_ptr_array_add(f->without_room, e->resource);
}

static void
clear_failure(gpointer p)
{
    qm_node_failure_plan *f = p;

    g_ptr_array_unref(f->without_room);
    g_clear_pointer(&f->stopped, g_ptr_array_unref);
    g_clear_error(&f->error);
}

bool
qm__op_capacity(const qm_op_context *ctx, qm_capacity_result *ret,
                GError **error)
{
    g_autoptr(qm_planner) p = NULL;

    if (!qm__planner_query(ctx, false, &p, error))
        return false;
    qm__planner_query_quorum(ctx, p);
    ret->capacity = qm__capacity_read(p->cib, qm__simulation_status(p->base));
    ret->nodes = g_array_new(FALSE, FALSE, sizeof(qm_node_failure_plan));
    g_array_set_clear_func(ret->nodes, clear_failure);
    for (guint i = 0; i < ret->capacity->nodes->len; i++) {
        const qm_node_failure_plan f = {.node = ret->capacity->nodes->pdata[i],
                                        .without_room = g_ptr_array_new()};

        g_array_append_val(ret->nodes, f);
    }
    for_each_parallel(ret->nodes, simulate_failure, p);
    for (guint i = 0; i < ret->nodes->len; i++) {
        qm_node_failure_plan *f =
            &g_array_index(ret->nodes, qm_node_failure_plan, i);

        if (f->error != NULL)
            return qm__propagate(error, &f->error);
        find_without_room(ret->capacity, i, f);
    }
    return true;
}

void
qm__capacity_result_clear(qm_capacity_result *result)
{
    g_clear_pointer(&result->nodes, g_array_unref);
    g_clear_pointer(&result->capacity, qm__capacity_free);
}
