/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig vault rebuild.
 */
#include "config.h"
#include "base/timeouts.h"
#include "cli.h"
#include "ops/vault/vault-rebuild.h"

static void
print_json(const qm_vault_rebuild_result *r, JsonBuilder *b)
{
    cli_json_vm(b, r->vm, r->uuid);
    cli_json_string(b, "resource", r->resource);
    cli_json_string(b, "vault", r->vault);
    cli_json_string(b, "state", qm_state_name(r->record.state));
    cli_json_number(b, "generation", r->record.generation);
    cli_json_bool(b, "changed", r->changed);
}

static void
print_text(const cli_options *o, const qm_vault_rebuild_result *r, GString *out)
{
    g_autofree char *time = qm__local_time(r->checked_s * QM_S);

    g_string_append_printf(out, "Vault of %s rebuilt from %s%s.\n", r->vm,
                           o->xml != NULL ? "" : "this node's copy of ",
                           o->xml != NULL ? o->xml : time);
    if (r->record.state == QM_STATE_RUNNING)
        g_string_append_printf(out, "The guest keeps running on %s.\n",
                               r->record.owner.name);
    else
        g_string_append_printf(out,
                               "The VM is off, without saved memory. To boot "
                               "it: quickmig start %s\n",
                               r->resource);
}

bool
cli_vault_rebuild(const cli_options *o, cli_output *out, GError **error)
{
    const qm_vault_rebuild_request request = {.vm = o->args[0],
                                              .xml = o->xml,
                                              .force = o->force,
                                              .no_check = o->no_check};
    g_auto(qm_vault_rebuild_result) result = {0};

    if (!qm__op_vault_rebuild(&o->op, &request, &result, error))
        return false;
    if (o->json)
        print_json(&result, out->json);
    else if (result.changed)
        print_text(o, &result, out->text);
    else
        g_string_append_printf(
            out->text, "The vault of %s is intact; nothing was changed.\n",
            result.vm);
    return true;
}
