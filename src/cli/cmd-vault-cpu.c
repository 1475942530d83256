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
report(const cli_options *o, const qm_set_cpu_result *r, GString *out)
{
    g_autofree char *text = qm__cpu_describe(r->cpu_xml);
    g_autofree char *nodes = g_strjoinv(", ", r->nodes);

    if (o->json) {
        g_autoptr(JsonBuilder) b = cli_json_new();

        cli_json_vm(b, r->info.name, r->info.uuid);
        cli_json_string(b, "cpu", text);
        cli_json_string(b, "xml", r->cpu_xml);
        cli_json_list(b, "nodes", r->nodes);
        cli_json_bool(b, "changed", r->changed);
        cli_json_finish(b, out);
        return;
    }
    g_string_append_printf(out, "CPU of %s: %s, which %s all support; %s\n",
                           r->info.name, text, nodes,
                           r->changed ? "it takes effect at the VM's next cold "
                                        "boot."
                                      : "it had that already.");
}

bool
cli_vault_set_cpu(const cli_options *o, GString *out, GError **error)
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
    report(o, &result, out);
    return true;
}
