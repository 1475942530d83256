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
print_plan(const qm_balance_result *r, GString *out)
{
    g_autoptr(cli_table) nodes = cli_table_new("NODE|>IN USE|>THEN");
    g_autoptr(cli_table) moves = cli_table_new("VM|FROM|TO");

    for (guint i = 0; i < r->spread->c->nodes->len; i++) {
        g_autofree char *before =
            g_strdup_printf("%u %%", (unsigned) percent(r->plan->before[i]));
        g_autofree char *after =
            g_strdup_printf("%u %%", (unsigned) percent(r->plan->after[i]));

        cli_table_row(nodes, qm__balance_node(r, (int) i), before, after, NULL);
    }
    cli_table_print(nodes, out);
    if (r->plan->shifts->len == 0)
        return;
    QM_EACH_ITEM (const qm_shift, s, r->plan->shifts)
        cli_table_row(moves, qm__balance_resource(r, s->user),
                      qm__balance_node(r, s->from), qm__balance_node(r, s->to),
                      NULL);
    g_string_append_c(out, '\n');
    cli_table_print(moves, out);
}

static bool
has_moved(const qm_balance_result *r, guint i)
{
    return i < r->moves->len &&
           g_array_index(r->moves, qm_move, i).error == NULL;
}

static void
print_json(const cli_options *o, const qm_balance_result *r, JsonBuilder *b)
{
    cli_json_bool(b, "dry_run", o->dry_run);
    cli_json_number(b, "apart_percent", percent(r->plan->apart));
    cli_json_number(b, "apart_after_percent", percent(r->plan->apart_now));
    CLI_JSON_ARRAY (b, "moves")
        for (guint i = 0; i < r->plan->shifts->len; i++) {
            const qm_shift *s = &g_array_index(r->plan->shifts, qm_shift, i);

            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "resource",
                                qm__balance_resource(r, s->user));
                cli_json_string(b, "from", qm__balance_node(r, s->from));
                cli_json_string(b, "to", qm__balance_node(r, s->to));
                cli_json_bool(b, "moved", has_moved(r, i));
            }
        }
    cli_effects_json(b, "effects", r->effects);
    CLI_JSON_ARRAY (b, "nodes")
        for (guint i = 0; i < r->spread->c->nodes->len; i++)
            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "node", qm__balance_node(r, (int) i));
                cli_json_number(b, "load_percent", percent(r->plan->before[i]));
                cli_json_number(b, "load_after_percent",
                                percent(r->plan->after[i]));
            }
}

static void
print(const cli_options *o, const qm_balance_result *r, cli_output *out)
{
    if (o->json) {
        print_json(o, r, out->json);
        return;
    }
    if (o->dry_run || r->plan->shifts->len == 0)
        print_plan(r, out->text);
    if (r->plan->shifts->len == 0)
        g_string_append_printf(out->text, "Nothing to move: %s.\n",
                               r->plan->apart > QM_BALANCE_BEGIN
                                   ? "no VM that may be moved would even it out"
                                   : "the load of the busiest and the idlest "
                                     "node is close enough");
    else if (!o->dry_run)
        g_string_append_printf(out->text, "%u VMs moved\n",
                               qm__batch_moved(r->moves));
}

static bool
confirm(const qm_balance_result *r, GError **error)
{
    g_autoptr(GString) text = g_string_new(NULL);
    g_autofree char *question =
        g_strdup_printf("Move %u VMs?", r->plan->shifts->len);

    if (!cli_can_ask())
        return qm__refuse(error,
                          "not confirmed; without a terminal use --yes, or "
                          "--dry-run");
    print_plan(r, text);
    g_printerr("%s\n", text->str);
    return cli_ask(question) || qm__refuse(error, "nothing was moved");
}

bool
cli_balance(const cli_options *o, cli_output *out, GError **error)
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
