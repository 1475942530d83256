/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Plans for the CIB on standard input, and prints the result as JSON.
 *
 *   planner-tool move VM [NODE] | drain NODE | undrain NODE [VM]... |
 *                balance | failure NODE | failover VM [NODE] |
 *                start VM | stop VM | reboot VM | obvious VM NODE
 */
#include "config.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include "cli/effects.h"

static void
print_move(JsonBuilder *b, const char *resource, const char *to, bool alone,
           bool pinned)
{
    json_builder_begin_object(b);
    cli_json_string(b, "resource", resource);
    cli_json_string(b, "to", to);
    cli_json_bool(b, "alone", alone);
    cli_json_bool(b, "pinned", pinned);
    json_builder_end_object(b);
}

static bool
node_plan(const qm_planner *p, char **args, JsonBuilder *b, GError **error)
{
    const GPtrArray *all = qm__simulation_primitives(p->base);
    g_autoptr(GPtrArray) movable = g_ptr_array_new();
    g_auto(qm_node_plan) plan = {0};

    for (guint i = 0; i < all->len; i++)
        g_ptr_array_add(movable, ((qm_primitive *) all->pdata[i])->id);
    if (!(strcmp(args[0], "drain") == 0
              ? qm__plan_drain(p, args[1], movable, NULL, &plan, error)
              : qm__plan_undrain(p, args[1], args + 2, false, &plan, error)))
        return false;
    cli_effects_json(b, "effects", plan.effects);
    json_builder_set_member_name(b, "moves");
    json_builder_begin_array(b);
    for (guint i = 0; i < plan.moves->len; i++) {
        const qm_planned_move *m =
            &g_array_index(plan.moves, qm_planned_move, i);

        print_move(b, m->resource, m->to, m->alone, m->pinned);
    }
    json_builder_end_array(b);
    return true;
}

static bool
balance(qm_planner *p, JsonBuilder *b, GError **error)
{
    const qm_capacity *c = p->spread->c;
    g_autoptr(GPtrArray) effects = NULL;
    g_autoptr(qm_balance) plan = NULL;

    if (!qm__plan_balance(p, false, &plan, &effects, error))
        return false;
    cli_effects_json(b, "effects", effects);
    json_builder_set_member_name(b, "moves");
    json_builder_begin_array(b);
    for (guint i = 0; i < plan->shifts->len; i++) {
        const qm_shift *s = &g_array_index(plan->shifts, qm_shift, i);

        print_move(b, ((qm_capacity_user *) c->users->pdata[s->user])->id,
                   ((qm_capacity_node *) c->nodes->pdata[s->to])->name, true,
                   false);
    }
    json_builder_end_array(b);
    return true;
}

static bool
obvious(const qm_planner *p, const qm_move_query *query, JsonBuilder *b)
{
    g_autoptr(GArray) moves = g_array_new(FALSE, FALSE, sizeof *query);

    g_array_append_vals(moves, query, 1);
    cli_json_bool(b, "obvious", qm__moves_are_obvious(p->cib, moves, NULL));
    return true;
}

static bool
plan(qm_planner *p, char **args, JsonBuilder *b, GError **error)
{
    g_autoptr(GPtrArray) effects = NULL;
    g_autofree char *node = NULL, *why = NULL;
    qm_move_query query = {.vm = args[1]};
    bool ok;

    if (strcmp(args[0], "balance") == 0)
        return balance(p, b, error);
    if (g_str_has_suffix(args[0], "drain"))
        return node_plan(p, args, b, error);
    query.node = args[2];
    if (strcmp(args[0], "obvious") == 0)
        return obvious(p, &query, b);
    if (strcmp(args[0], "failure") == 0)
        ok = qm__plan_failure(p, args[1], &effects, NULL, error);
    else if (strcmp(args[0], "failover") == 0)
        ok = qm__plan_failover(p, args[1], args[2], &node, &why, error);
    else if (strcmp(args[0], "move") != 0)
        ok = qm__plan_power(p, args[1], strcmp(args[0], "stop") != 0,
                            strcmp(args[0], "start") != 0, &effects, error);
    else if (query.node != NULL)
        ok = qm__plan_move(p, &query, &effects, error);
    else
        ok = qm__plan_best_move(p, &query, &node, &effects, error);
    cli_effects_json(b, "effects", effects);
    cli_json_string(b, "node", node);
    cli_json_string(b, "why_not", why);
    return ok;
}

int
main(int argc, char **argv)
{
    g_autoptr(JsonBuilder) b = json_builder_new();
    g_autoptr(GString) out = g_string_new(NULL);
    g_autoptr(qm_cib) model = NULL;
    g_autoptr(qm_planner) p = NULL;
    g_autoptr(GError) error = NULL;
    g_autofree char *cib = NULL;

    if (argc < 2 || (argc < 3 && strcmp(argv[1], "balance") != 0))
        return 2;
    json_builder_begin_object(b);
    if (g_file_get_contents("/dev/stdin", &cib, NULL, &error) &&
        qm__cib_parse(cib, &model, &error) &&
        qm__planner_new(model, &p, &error)) {
        qm__planner_rate(p, NULL);
        (void) plan(p, argv + 1, b, &error);
    }
    if (error != NULL) {
        g_printerr("planner-tool: %s\n", error->message);
        return EXIT_FAILURE;
    }
    json_builder_end_object(b);
    cli_json_print(b, out);
    return fputs(out->str, stdout) < 0;
}
