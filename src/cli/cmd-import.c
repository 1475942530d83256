/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig import.
 */
#include "config.h"
#include <unistd.h>
#include "cli.h"
#include "send/operations.h"

static void
print_json(const cli_options *o, const qm_import_result *r, JsonBuilder *b)
{
    cli_json_string(b, "vm", r->vm);
    cli_json_string(b, "host", r->host);
    cli_json_number(b, "stars", r->stars);
    cli_json_bool(b, "dry_run", o->dry_run);
}

static bool
protect(const cli_options *o, char *vm, cli_output *out, GError **error)
{
    char *args[] = {vm, NULL};
    cli_options options = *o;
    g_auto(cli_output) unused = cli_output_new();
    g_autoptr(GError) why = NULL;

    options.args = args;
    options.op.secret_file = NULL; /* it has the other hypervisor's password */
    if (cli_protect(&options, o->json ? &unused : out, &why))
        return true;
    return qm__fail(error, QM_ERROR_IO, "%s is imported, but not protected: %s",
                    vm, why->message);
}

bool
cli_import(const cli_options *o, cli_output *out, GError **error)
{
    const qm_import_request request = {.source = o->args[0],
                                       .name = o->args[1],
                                       .password_file = o->op.secret_file,
                                       .pool = o->pool,
                                       .networks = o->networks,
                                       .dry_run = o->dry_run,
                                       .input_fd = STDIN_FILENO,
                                       .output_fd = STDERR_FILENO};
    g_auto(qm_import_result) result = {0};

    if (!qm__op_import(&o->op, &request, &result, error))
        return false;
    if (o->dry_run)
        g_printerr("%s", result.plan);
    if (o->json)
        print_json(o, &result, out->json);
    else if (!o->dry_run)
        g_string_append_printf(out->text,
                               "%s is here, and off: virsh start %s\n",
                               result.vm, result.vm);
    return o->dry_run || !o->to_cluster || protect(o, result.vm, out, error);
}
