/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig vault set-cpu.
 */
#include "config.h"
#include "cli.h"
#include "domain/cpu.h"
#include "ops/definition/baseline-cpu.h"

static void
report(const qm_set_cpu_result *r, cli_output *out)
{
    g_autofree char *text = qm__cpu_describe(r->cpu_xml);
    g_autofree char *nodes = g_strjoinv(", ", r->nodes);

    cli_json_vm(out->json, r->info.name, r->info.uuid);
    cli_json_string(out->json, "cpu", text);
    cli_json_string(out->json, "xml", r->cpu_xml);
    cli_json_list(out->json, "nodes", r->nodes);
    cli_json_bool(out->json, "changed", r->changed);
    g_string_append_printf(out->text,
                           "CPU of %s: %s, which %s all support; %s\n",
                           r->info.name, text, nodes,
                           r->changed ? "it takes effect at the VM's next cold "
                                        "boot."
                                      : "it had that already.");
}

bool
cli_vault_set_cpu(const cli_options *o, cli_output *out, GError **error)
{
    const qm_set_cpu_request request = {.vm = o->args[0], .force = o->force};
    g_auto(qm_set_cpu_result) result = {0};

    if (!o->baseline)
        return qm__fail_usage(
            error, "vault set-cpu: --baseline is missing; see quickmig vault "
                   "set-cpu --help");
    if (!qm__remote_run(&o->op, &qm__remote_set_cpu, request.vm, &request,
                        &result, error))
        return false;
    report(&result, out);
    return true;
}
