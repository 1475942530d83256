/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig balance.
 */
#include "config.h"
#include "cli.h"
#include "effects.h"
#include "ops/placement/rebalance.h"

static uint64_t
percent(double share)
{
    return (uint64_t) (100 * MAX(share, 0) + 0.5);
}

static void
print_plan(const qm_balance_result *b, GString *out)
{
    g_autoptr(cli_table) nodes = cli_table_new("NODE|>IN USE|>THEN");
    g_autoptr(cli_table) moves = cli_table_new("VM|FROM|TO");

    for (guint i = 0; i < b->spread->c->nodes->len; i++) {
        g_autofree char *before =
            g_strdup_printf("%u %%", (unsigned) percent(b->plan->before[i]));
        g_autofree char *after =
            g_strdup_printf("%u %%", (unsigned) percent(b->plan->after[i]));

        cli_table_row(nodes, qm__balance_node(b, (int) i), before, after, NULL);
    }
    cli_table_print(nodes, out);
    if (b->plan->shifts->len == 0)
        return;
    for (guint i = 0; i < b->plan->shifts->len; i++) {
        const qm_shift *s = &g_array_index(b->plan->shifts, qm_shift, i);

        cli_table_row(moves, qm__balance_resource(b, s->user),
                      qm__balance_node(b, s->from), qm__balance_node(b, s->to),
                      NULL);
    }
    g_string_append_c(out, '\n');
    cli_table_print(moves, out);
}

static bool
has_moved(const qm_balance_result *b, guint i)
{
    return i < b->batch.moves->len &&
           g_array_index(b->batch.moves, qm_batch_move, i).moved;
}

static void
print_json(const cli_options *o, const qm_balance_result *b, GString *out)
{
    g_autoptr(JsonBuilder) j = json_builder_new();

    json_builder_begin_object(j);
    cli_json_bool(j, "dry_run", o->dry_run);
    cli_json_number(j, "apart_percent", percent(b->plan->apart));
    cli_json_number(j, "apart_after_percent", percent(b->plan->apart_now));
    json_builder_set_member_name(j, "moves");
    json_builder_begin_array(j);
    for (guint i = 0; i < b->plan->shifts->len; i++) {
        const qm_shift *s = &g_array_index(b->plan->shifts, qm_shift, i);

        json_builder_begin_object(j);
        cli_json_string(j, "resource", qm__balance_resource(b, s->user));
        cli_json_string(j, "from", qm__balance_node(b, s->from));
        cli_json_string(j, "to", qm__balance_node(b, s->to));
        cli_json_bool(j, "moved", has_moved(b, i));
        json_builder_end_object(j);
    }
    json_builder_end_array(j);
    cli_effects_json(j, "effects", b->effects);
    json_builder_set_member_name(j, "nodes");
    json_builder_begin_array(j);
    for (guint i = 0; i < b->spread->c->nodes->len; i++) {
        json_builder_begin_object(j);
        cli_json_string(j, "node", qm__balance_node(b, (int) i));
        cli_json_number(j, "load_percent", percent(b->plan->before[i]));
        cli_json_number(j, "load_after_percent", percent(b->plan->after[i]));
        json_builder_end_object(j);
    }
    json_builder_end_array(j);
    json_builder_end_object(j);
    cli_json_print(j, out);
}

static void
print(const cli_options *o, const qm_balance_result *b, GString *out)
{
    if (o->json) {
        print_json(o, b, out);
        return;
    }
    if (o->dry_run || b->plan->shifts->len == 0)
        print_plan(b, out);
    if (b->plan->shifts->len == 0)
        g_string_append_printf(out, "Nothing to move: %s.\n",
                               b->plan->apart > QM_BALANCE_BEGIN
                                   ? "no VM that may be moved would even it out"
                                   : "the load of the busiest and the idlest "
                                     "node is close enough");
    else if (!o->dry_run)
        g_string_append_printf(out, "%u VMs moved\n",
                               qm__batch_moved(&b->batch));
}

static bool
confirm(const qm_balance_result *b, GError **error)
{
    g_autoptr(GString) text = g_string_new(NULL);
    g_autofree char *question =
        g_strdup_printf("Move %u VMs?", b->plan->shifts->len);

    if (!cli_can_ask())
        return qm__refuse(error,
                          "not confirmed; without a terminal use --yes, or "
                          "--dry-run");
    print_plan(b, text);
    g_printerr("%s\n", text->str);
    return cli_ask(question) || qm__refuse(error, "nothing was moved");
}

bool
cli_balance(const cli_options *o, GString *out, GError **error)
{
    const qm_balance_request request = {.dry_run = o->dry_run,
                                        .batch = cli_batch_options(o),
                                        .confirm = o->yes ? NULL : confirm};
    g_auto(qm_balance_result) result = {0};
    bool ok = qm__op_balance(&o->op, &request, &result, error);

    if (ok || result.begun)
        print(o, &result, out);
    return ok;
}
