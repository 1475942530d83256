/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig unprotect.
 */
#include "config.h"
#include "cli.h"
#include "cmd-vm.h"
#include "ops/unprotect/unprotect-anywhere.h"
#include "handover-print.h"

static const char *
fate(const cli_options *o, const qm_unprotected *r)
{
    if (!r->running)
        return "stay off";
    if (r->handover.in_place)
        return "keep running in its QEMU";
    return o->restart || o->stopped ? "be shut down"
                                    : "resume from its saved memory";
}

static void
print_plan(const cli_options *o, const qm_unprotected *r, GString *out)
{
    g_autofree char *own = g_strjoinv(", ", r->constraints);

    g_string_append_printf(out,
                           "%s would %s, the reservations of its LUNs be "
                           "released, and ",
                           r->vm, fate(o, r));
    if (r->config != NULL)
        g_string_append_printf(out,
                               "resource %s use VirtualDomain "
                               "again.  Its current definition would replace "
                               "%s on all nodes.\n",
                               r->resource, r->config);
    else
        g_string_append_printf(
            out,
            "resource %s%s%s be removed, and the VM be "
            "defined in libvirt on %s%s.\n",
            r->resource, *own != '\0' ? " and constraints " : "", own, r->node,
            r->running && o->restart ? " and started" : "");
    g_string_append_printf(out, "Its vault stays: %s\n", r->vault);
}

static void
print_text(const cli_options *o, const qm_unprotected *r, GString *out)
{
    cli_handover_print(r->vm, &r->handover, o->dry_run, out);
    if (r->vault == NULL)
        g_string_append_printf(out, "%s is managed by VirtualDomain again.\n",
                               r->vm);
    else if (o->dry_run)
        print_plan(o, r, out);
    else
        g_string_append_printf(
            out,
            "%s is managed by %s again, on %s%s.\n"
            "Its vault stays, and is not needed any more: %s\n",
            r->vm, r->config != NULL ? "VirtualDomain" : "libvirt", r->node,
            r->started ? ", and runs" : "", r->vault);
    if (r->config != NULL && !o->dry_run)
        g_string_append_printf(out, "%s has its current definition.\n",
                               r->config);
    if (r->leftovers != NULL)
        g_string_append(out,
                        "That was the last protected VM.  To remove the "
                        "rest, run this, and then uninstall the package:\n");
    QM_EACH_STRING (line, r->leftovers)
        g_string_append_printf(out, "  %s\n", line);
}

static void
print_json(const cli_options *o, const qm_unprotected *r, JsonBuilder *b)
{
    cli_json_string(b, "vm", r->vm);
    if (r->vault != NULL)
        cli_json_uuid(b, "uuid", r->uuid);
    else
        cli_json_string(b, "uuid", NULL);
    cli_json_string(b, "resource", r->resource);
    cli_json_string(b, "vault", r->vault);
    cli_json_bool(b, "dry_run", o->dry_run);
    cli_json_string(b, "node", r->node);
    cli_json_bool(b, "started", r->started);
    cli_handover_json(b, &r->handover);
    cli_json_list(b, "constraints", r->constraints);
    cli_json_list(b, "storage", r->storage);
    cli_json_list(b, "leftovers", r->leftovers);
}

bool
cli_unprotect(const cli_options *o, cli_output *out, GError **error)
{
    const qm_unprotect_request request = {.vm = o->args[0],
                                          .restart = o->restart,
                                          .stopped = o->stopped,
                                          .dry_run = o->dry_run};
    g_auto(qm_unprotected) result = {0};

    if (!qm__remote_run(&o->op, &qm__remote_unprotect, request.vm, &request,
                        &result, error))
        return false;
    if (o->json)
        print_json(o, &result, out->json);
    else
        print_text(o, &result, out->text);
    return true;
}
