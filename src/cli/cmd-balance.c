/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig balance: evens out what the nodes' VMs take of them.  What somebody
 * wants somewhere, or together with something else, stays where it is.
 */
#include "config.h"
#include <string.h>
#include "cli.h"
#include "pacemaker/cib-read.h"
#include "pacemaker/placement.h"
#include "editor.h"
#include "fleet.h"
#include "ops/forecast.h"
#include "rating/balance.h"
#include "status.h"

typedef struct {
    const cli_options *o;
    qm_spread *spread;
    qm_balance *plan;
    cli_fleet fleet;
} balance;

static const char *
node_name(const balance *b, int node)
{
    return ((const qm_capacity_node *) b->spread->c->nodes->pdata[node])->name;
}

static const char *
user_name(const balance *b, guint user)
{
    return ((const qm_capacity_user *) b->spread->c->users->pdata[user])->id;
}

/* --- the plan ------------------------------------------------------------ */

static void
add_names(GHashTable *names, xmlNode *colocation)
{
    static const char *const attributes[] = {"rsc", "with-rsc"};

    for (size_t i = 0; i < G_N_ELEMENTS(attributes); i++) {
        char *id = qm__walk_get(colocation, attributes[i]);

        if (id != NULL)
            (void) g_hash_table_add(names, id);
    }
    for (xmlNode *n = colocation; n != NULL; n = qm__walk_next(colocation, n))
        if (qm__walk_is(n, "resource_ref"))
            (void) g_hash_table_add(names, qm__walk_get(n, "id"));
}

/* Those that go where something else goes, or the other way round. */
static GHashTable *
find_tied(xmlNode *cib)
{
    GHashTable *names =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    xmlNode *n = NULL;

    while ((n = qm__cib_next(cib, n, "rsc_colocation")) != NULL)
        add_names(names, n);
    return names;
}

/* Nothing goes on with it, and Pacemaker may move it. */
static bool
is_calm(xmlNode *monitor, const char *id)
{
    const xmlNode *n = qm__walk_find(monitor, "resource", id);
    g_autofree char *doing = n != NULL ? qm__placement_under_way(n) : NULL;

    return n != NULL && doing == NULL && qm__walk_has(n, "managed", "true") &&
           !qm__walk_has(n, "failed", "true") &&
           !qm__walk_has(n, "blocked", "true");
}

static bool
make_plan(balance *b, GError **error)
{
    g_autoptr(GHashTable) tied = NULL;
    g_autofree bool *fixed = NULL;
    qm_snapshot scene;

    if (!qm__spread_query(&b->o->op, &b->spread, error) ||
        !qm__snapshot_read(&b->o->op, &scene, error))
        return false;
    tied = find_tied(scene.cib);
    fixed = g_new0(bool, b->spread->c->users->len + 1);
    for (guint i = 0; i < b->spread->c->users->len; i++)
        fixed[i] = g_hash_table_contains(tied, user_name(b, i)) ||
                   !is_calm(scene.monitor, user_name(b, i));
    qm__snapshot_clear(&scene);
    if (b->spread->rules.policy == QM_POLICY_CONSOLIDATE)
        return cli_refuse(error,
                          "the policy is consolidate: one node is filled "
                          "up after the other");
    b->plan = qm__balance_plan(b->spread, fixed);
    return true;
}

/* --- telling ------------------------------------------------------------- */

static uint64_t
percent(double share)
{
    return (uint64_t) (100 * MAX(share, 0) + 0.5);
}

static void
print_plan(const balance *b, GString *out)
{
    g_autoptr(cli_table) nodes = cli_table_new("NODE|>IN USE|>THEN");
    g_autoptr(cli_table) moves = cli_table_new("VM|FROM|TO");

    for (guint i = 0; i < b->spread->c->nodes->len; i++) {
        g_autofree char *before =
            g_strdup_printf("%u %%", (unsigned) percent(b->plan->before[i]));
        g_autofree char *after =
            g_strdup_printf("%u %%", (unsigned) percent(b->plan->after[i]));

        cli_table_row(nodes, node_name(b, (int) i), before, after, NULL);
    }
    cli_table_print(nodes, out);
    if (b->plan->shifts->len == 0)
        return;
    for (guint i = 0; i < b->plan->shifts->len; i++) {
        const qm_shift *s = &g_array_index(b->plan->shifts, qm_shift, i);

        cli_table_row(moves, user_name(b, s->user), node_name(b, s->from),
                      node_name(b, s->to), NULL);
    }
    g_string_append_c(out, '\n');
    cli_table_print(moves, out);
}

static bool
has_moved(const balance *b, guint i)
{
    return i < b->fleet.trips->len &&
           g_array_index(b->fleet.trips, cli_trip, i).moved;
}

static void
print_json(const balance *b, GString *out)
{
    g_autoptr(JsonBuilder) j = json_builder_new();

    json_builder_begin_object(j);
    cli_json_bool(j, "dry_run", b->o->dry_run);
    cli_json_number(j, "apart_percent", percent(b->plan->apart));
    cli_json_number(j, "apart_after_percent", percent(b->plan->apart_now));
    json_builder_set_member_name(j, "moves");
    json_builder_begin_array(j);
    for (guint i = 0; i < b->plan->shifts->len; i++) {
        const qm_shift *s = &g_array_index(b->plan->shifts, qm_shift, i);

        json_builder_begin_object(j);
        cli_json_string(j, "resource", user_name(b, s->user));
        cli_json_string(j, "from", node_name(b, s->from));
        cli_json_string(j, "to", node_name(b, s->to));
        cli_json_bool(j, "moved", has_moved(b, i));
        json_builder_end_object(j);
    }
    json_builder_end_array(j);
    json_builder_set_member_name(j, "nodes");
    json_builder_begin_array(j);
    for (guint i = 0; i < b->spread->c->nodes->len; i++) {
        json_builder_begin_object(j);
        cli_json_string(j, "node", node_name(b, (int) i));
        cli_json_number(j, "load_percent", percent(b->plan->before[i]));
        cli_json_number(j, "load_after_percent", percent(b->plan->after[i]));
        json_builder_end_object(j);
    }
    json_builder_end_array(j);
    json_builder_end_object(j);
    cli_json_print(j, out);
}

static void
print(const balance *b, GString *out)
{
    if (b->o->json) {
        print_json(b, out);
        return;
    }
    if (b->o->dry_run || b->plan->shifts->len == 0)
        print_plan(b, out);
    if (b->plan->shifts->len == 0)
        g_string_append_printf(
            out, "Nothing to move: %s.\n",
            b->plan->apart > QM_BALANCE_BEGIN
                ? "no VM that may be moved would even it out"
                : "the fullest and the emptiest node are near enough");
    else if (!b->o->dry_run)
        g_string_append_printf(out, "%u VMs moved\n",
                               cli_fleet_moved(&b->fleet));
}

/* --- doing --------------------------------------------------------------- */

static bool
confirm(const balance *b, GError **error)
{
    g_autoptr(GString) text = g_string_new(NULL);
    g_autofree char *question =
        g_strdup_printf("Move %u VMs?", b->plan->shifts->len);

    if (b->o->yes)
        return true;
    if (!cli_can_ask())
        return cli_refuse(error,
                          "not confirmed; without a terminal use --yes, or "
                          "--dry-run");
    print_plan(b, text);
    g_printerr("%s\n", text->str);
    return cli_ask(question) || cli_refuse(error, "nothing was moved");
}

static bool
move_all(balance *b, GError **error)
{
    for (guint i = 0; i < b->plan->shifts->len; i++) {
        const qm_shift *s = &g_array_index(b->plan->shifts, qm_shift, i);

        cli_fleet_add(&b->fleet, user_name(b, s->user), node_name(b, s->to));
    }
    if (!cli_fleet_go(&b->fleet, cli_fleet_parallel(b->o))) {
        g_set_error(error, QM_ERROR, QM_ERROR_CANCELLED, "interrupted");
        return false;
    }
    return b->fleet.failed == 0 ||
           cli_refuse(error, "%u of %u VMs could not be moved", b->fleet.failed,
                      b->fleet.trips->len);
}

bool
cli_balance(const cli_options *o, GString *out, GError **error)
{
    balance b = {.o = o};
    bool ok, planned;

    cli_fleet_init(&b.fleet, o);
    planned = make_plan(&b, error);
    ok = planned && (o->dry_run || b.plan->shifts->len == 0 ||
                     (confirm(&b, error) && move_all(&b, error)));
    if (ok || b.fleet.trips->len > 0)
        print(&b, out);
    cli_fleet_clear(&b.fleet);
    qm__balance_free(b.plan);
    qm__spread_free(b.spread);
    return ok;
}
