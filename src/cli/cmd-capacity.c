/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig capacity.
 */
#include "config.h"
#include <inttypes.h>
#include "cli.h"
#include "effects.h"
#include "ops/diagnose/failover-status.h"
#include "ops/plan/hosts.h"
#include "ops/lookup/pool.h"

#define MIB UINT64_C(1048576)

static char *
number(int64_t value)
{
    return value == QM_CAPACITY_UNKNOWN ? g_strdup("?")
                                        : g_strdup_printf("%" PRIi64, value);
}

static char *
size(int64_t mib)
{
    return mib == QM_CAPACITY_UNKNOWN ? g_strdup("?")
           : mib == 0                 ? g_strdup("0")
                                      : qm__bytes((uint64_t) mib * MIB);
}

static void
print_text(const qm_snapshot *r, GString *out)
{
    const qm_capacity *c = r->capacity;
    g_autoptr(cli_table) t =
        cli_table_new("NODE|STATE|>CPUS|>USED|>MEMORY|>USED|IF IT FAILS");

    QM_EACH_ITEM (const qm_node_failure_plan, f, r->failures) {
        const qm_capacity_node *n = f->node;
        g_autofree char *cpu = number(n->cpu), *cpus = number(n->cpu_used);
        g_autofree char *memory = size(n->memory), *used = size(n->memory_used);
        g_autofree char *text = qm__failure_plan_text(f);

        cli_table_row(t, n->name, n->usable ? "usable" : "not usable", cpu,
                      cpus, memory, used, text ?: "all fit", NULL);
    }
    cli_table_print(t, out);
    g_string_append_printf(
        out, "placement-strategy is %s: Pacemaker %s\n", c->strategy,
        qm__capacity_is_counted(c) ? "counts it" : "does not count this");
}

static void
print_node(const qm_node_failure_plan *f, JsonBuilder *b)
{
    const qm_capacity_node *n = f->node;

    CLI_JSON_ELEMENT (b) {
        cli_json_string(b, "name", n->name);
        cli_json_bool(b, "usable", n->usable);
        cli_json_number_if(b, "cpus", n->cpu != QM_CAPACITY_UNKNOWN, n->cpu);
        cli_json_number_if(b, "memory", n->memory != QM_CAPACITY_UNKNOWN,
                           n->memory * (int64_t) MIB);
        cli_json_number(b, "cpus_used", (uint64_t) n->cpu_used);
        cli_json_number(b, "memory_used", (uint64_t) n->memory_used * MIB);
        cli_json_names(b, "without_room", f->without_room);
        cli_effects_json(b, "stopped", f->stopped);
    }
}

static void
print_json(const qm_snapshot *r, const GPtrArray *pools, JsonBuilder *b)
{
    cli_json_string(b, "placement_strategy", r->capacity->strategy);
    CLI_JSON_ARRAY (b, "nodes")
        QM_EACH_ITEM (const qm_node_failure_plan, f, r->failures)
            print_node(f, b);
    cli_pools_json(b, pools);
}

static bool
check_pool(const qm_pool_report *pool, GError **error)
{
    g_autofree char *shortage = qm__pool_shortage(pool);

    if (shortage != NULL)
        g_set_error_literal(error, CLI_FINDINGS, CLI_EXIT_WARNINGS, shortage);
    return shortage == NULL;
}

bool
cli_capacity(const cli_options *o, cli_output *out, GError **error)
{
    g_auto(qm_snapshot) r = {0};
    g_autoptr(GPtrArray) pools = NULL, findings = NULL;

    if (!qm__op_capacity(&o->op, &r, error) ||
        !qm__op_pool_list(&o->op, &pools, error))
        return false;
    if (o->json)
        print_json(&r, pools, out->json);
    else
        print_text(&r, out->text);
    if (pools->len > 0) {
        g_string_append_c(out->text, '\n');
        cli_pools_text(pools, out->text);
    }
    findings = qm__capacity_findings(&r);
    QM_EACH_IN (const qm_blocker, b, findings) {
        g_set_error(error, CLI_FINDINGS, CLI_EXIT_WARNINGS, "%s. Fix: %s",
                    b->text, b->fix);
        return false;
    }
    QM_EACH_IN (const qm_pool_report, pool, pools)
        if (!check_pool(pool, error))
            return false;
    return true;
}
