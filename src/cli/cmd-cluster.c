/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig cluster stop and cluster start.
 */
#include "config.h"
#include "base/parse.h"
#include "base/timeouts.h"
#include "cli.h"
#include "ops/placement/cluster-power.h"

#define HOLD_MIN 10 /* seconds */
#define HOLD_MAX 86400

static bool
run(const cli_options *o, const qm_cluster_power_request *request,
    cli_output *out, GError **error)
{
    g_autoptr(cli_table) t = cli_table_new("VM|STATE|NODE");
    g_autoptr(GArray) vms = NULL;

    if (!qm__op_cluster_power(&o->op, request, &vms, error))
        return false;
    CLI_JSON_ARRAY (out->json, "vms")
        QM_EACH_ITEM (const qm_cluster_power_vm, vm, vms) {
            CLI_JSON_ELEMENT (out->json) {
                cli_json_string(out->json, "resource", vm->resource);
                cli_json_string(out->json, "state", vm->state);
                cli_json_string(out->json, "node", vm->node);
            }
            cli_table_row(t, vm->resource,
                          vm->state != NULL  ? vm->state
                          : vm->node != NULL ? "RUNNING"
                                             : "STOPPED",
                          vm->node != NULL ? vm->node : "-", NULL);
        }
    if (vms->len > 0)
        cli_table_print(t, out->text);
    return true;
}

bool
cli_cluster_stop(const cli_options *o, cli_output *out, GError **error)
{
    int64_t us;
    int64_t hold =
        o->hold != NULL && qm__parse_time(o->hold, QM_S, &us) ? us / QM_S : 0;
    const qm_cluster_power_request request = {true, (unsigned) hold};

    if (o->hold != NULL && (hold < HOLD_MIN || hold > HOLD_MAX))
        return qm__fail_usage(
            error, "cluster stop: --for takes a time from 10s to 24h");
    if (!run(o, &request, out, error))
        return false;
    g_string_append_printf(
        out->text,
        "All resources are stopped, and the nodes can be shut down.\n"
        "To start them%s%s%s: quickmig cluster start\n",
        hold > 0 ? " before " : "", hold > 0 ? o->hold : "",
        hold > 0 ? " have passed" : "");
    return true;
}

bool
cli_cluster_start(const cli_options *o, cli_output *out, GError **error)
{
    return run(o, &(qm_cluster_power_request){.stop = false}, out, error);
}
