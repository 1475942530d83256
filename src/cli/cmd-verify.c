/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig verify.
 */
#include "config.h"
#include "cli.h"
#include "ops/check/verify.h"

static char *
detail(const qm_rehearsal *r)
{
    if (r->reason != NULL)
        return g_strdup(r->reason);
    if (r->outdated)
        return g_strdup("but the definition or the host has changed since");
    return r->inspected != NULL
               ? g_strconcat("only inspected: ", r->inspected, NULL)
               : g_strdup("");
}

/* What its rehearsals do not show. */
static void
print_obstacles(const qm_failover_status *f, GString *out)
{
    if (f->state == QM_FAILOVER_EXCLUDED && f->fix != NULL)
        g_string_append_printf(out, "  fix: %s\n", f->fix);
    QM_EACH_ITEM (const qm_failover_node, n, f->nodes)
        if (n->state == QM_FAILOVER_EXCLUDED && n->defect && f->cause == NULL)
            g_string_append_printf(out, "  not to %s: %s\n  fix: %s\n", n->node,
                                   n->reason, n->fix);
}

static void
print_text(const GPtrArray *vms, GString *out)
{
    if (vms->len == 0)
        g_string_append(out, "The cluster has no VMs.\n");
    QM_EACH_IN (const qm_verified_vm, vm, vms) {
        g_autoptr(cli_table) t = cli_table_new(NULL);

        g_string_append_printf(out, "%s (%s%s): %s\n", vm->resource,
                               vm->owner != NULL ? "on " : "stopped",
                               vm->owner != NULL ? vm->owner : "",
                               vm->failover != NULL ? vm->failover->text
                                                    : "its resource is gone");
        QM_EACH_IN (const qm_verified_node, n, vm->nodes) {
            g_autofree char *text = detail(n->result);

            cli_table_row(t, "", n->node,
                          qm__rehearsal_state_name(n->result->state), text,
                          NULL);
        }
        cli_table_print(t, out);
        if (vm->failover != NULL)
            print_obstacles(vm->failover, out);
    }
}

static void
print_node(JsonBuilder *b, const qm_verified_node *n)
{
    CLI_JSON_ELEMENT (b) {
        cli_json_string(b, "node", n->node);
        cli_json_string(b, "state", qm__rehearsal_state_name(n->result->state));
        if (n->result->time != 0)
            cli_json_time(b, "time", n->result->time);
        else
            cli_json_string(b, "time", NULL);
        cli_json_bool(b, "outdated", n->result->outdated);
        cli_json_string(b, "reason", n->result->reason);
        cli_json_string(b, "inspected", n->result->inspected);
    }
}

static void
print_json(const GPtrArray *vms, bool ok, JsonBuilder *b)
{
    cli_json_bool(b, "ok", ok);
    CLI_JSON_ARRAY (b, "vms")
        QM_EACH_IN (const qm_verified_vm, vm, vms)
            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "resource", vm->resource);
                cli_json_string(b, "owner", vm->owner);
                CLI_JSON_ARRAY (b, "can_fail_over_to")
                    if (vm->failover != NULL &&
                        vm->failover->state == QM_FAILOVER_READY)
                        QM_EACH_ITEM (const qm_failover_node, n,
                                      vm->failover->nodes)
                            if (n->state == QM_FAILOVER_READY)
                                json_builder_add_string_value(b, n->node);
                CLI_JSON_ARRAY (b, "nodes")
                    QM_EACH_IN (const qm_verified_node, n, vm->nodes)
                        print_node(b, n);
            }
}

bool
cli_verify(const cli_options *o, cli_output *out, GError **error)
{
    const qm_verify_request request = {(const char *const *) o->args, o->node};
    g_auto(qm_verify_result) result = {0};
    guint failed = 0;

    if (!qm__op_verify(&o->op, &request, &result, error))
        return false;
    QM_EACH_IN (const qm_verified_vm, vm, result.vms)
        failed += !vm->ok;
    if (o->json)
        print_json(result.vms, failed == 0, out->json);
    else
        print_text(result.vms, out->text);
    if (failed > 0)
        g_set_error(error, CLI_FINDINGS, CLI_EXIT_FAILURE,
                    "%u of %u VMs did not pass on every node", failed,
                    result.vms->len);
    return failed == 0;
}
