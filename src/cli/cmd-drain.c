/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig drain and undrain.
 */
#include "config.h"
#include "cli.h"
#include "cmd-vm.h"
#include "effects.h"
#include "ops/placement/drain.h"

static void
print_plan_json(const cli_options *o, const qm_node_plan *plan, JsonBuilder *b)
{
    cli_json_string(b, "node", o->args[0]);
    cli_json_bool(b, "dry_run", true);
    CLI_JSON_ARRAY (b, "moves")
        QM_EACH_ITEM (const qm_planned_move, m, plan->moves)
            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "resource", m->resource);
                cli_json_string(b, "to", m->to);
            }
    cli_effects_json(b, "effects", plan->effects);
}

static void
print_plan(const cli_options *o, const qm_node_plan *plan, cli_output *out)
{
    if (o->json) {
        print_plan_json(o, plan, out->json);
        return;
    }
    QM_EACH_IN (const qm_effect, e, plan->effects) {
        g_autofree char *text = qm__effect_text(e);

        g_string_append_printf(out->text, "%s\n", text);
    }
    QM_EACH_ITEM (const qm_planned_move, m, plan->moves)
        if (m->to == NULL &&
            qm__effects_last(plan->effects, m->resource) == NULL)
            g_string_append_printf(out->text, "%s would not be able to move\n",
                                   m->resource);
    if (out->text->len == 0)
        g_string_append(out->text, "no resource would be affected\n");
}

static void
print_done(const cli_options *o, const qm_drain_result *r, cli_output *out)
{
    cli_json_string(out->json, "node", o->args[0]);
    cli_json_number(out->json, "moved", r->moved);
    cli_json_bool(out->json, "safe", true);
    cli_effects_json(out->json, "effects", r->plan.effects);
    g_string_append_printf(out->text,
                           "%s is in standby and runs no VM: it is safe to "
                           "switch it off\n",
                           o->args[0]);
}

bool
cli_drain(const cli_options *o, cli_output *out, GError **error)
{
    qm_drain_request request = {.node = o->args[0],
                                .batch = cli_batch_options(o),
                                .dry_run = o->dry_run};
    qm_drain_result result = {0};
    bool ok = cli_bandwidth(o, &request.batch.each.bandwidth, error) &&
              qm__op_drain(&o->op, &request, &result, error);

    if (result.refused && o->json)
        cli_effects_refusal(*error, result.plan.effects, true, out->json);
    else if (ok && o->dry_run)
        print_plan(o, &result.plan, out);
    else if (ok)
        print_done(o, &result, out);
    qm__node_plan_clear(&result.plan);
    return ok;
}

static void
print_undrained(const cli_options *o, const qm_undrain_result *r,
                cli_output *out)
{
    g_string_append_printf(out->text, "%s takes VMs again%s", o->args[0],
                           r->up ? "" : " when it is up");
    if (r->moved > 0)
        g_string_append_printf(out->text, "; %u came back", r->moved);
    g_string_append_c(out->text, '\n');
    cli_json_string(out->json, "node", o->args[0]);
    cli_json_number(out->json, "moved", r->moved);
    cli_json_list(out->json, "stayed", r->stayed);
    cli_effects_json(out->json, "effects", r->plan.effects);
}

bool
cli_undrain(const cli_options *o, cli_output *out, GError **error)
{
    qm_drain_request request = {.node = o->args[0],
                                .batch = cli_batch_options(o),
                                .dry_run = o->dry_run,
                                .stay = o->stay};
    qm_undrain_result result = {0};
    bool ok = cli_bandwidth(o, &request.batch.each.bandwidth, error) &&
              qm__op_undrain(&o->op, &request, &result, error);

    if (result.refused && o->json)
        cli_effects_refusal(*error, result.plan.effects, true, out->json);
    else if (ok && o->dry_run)
        print_plan(o, &result.plan, out);
    else if (result.stayed != NULL)
        print_undrained(o, &result, out);
    qm__node_plan_clear(&result.plan);
    g_strfreev(result.stayed);
    return ok;
}
