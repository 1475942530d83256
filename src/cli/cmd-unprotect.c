/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig unprotect.
 */
#include "config.h"
#include "cli.h"
#include "ops/unprotect.h"

/* Its constraints had Pacemaker stop the VM first. */
static void
warn_of_ties(const qm_unprotect_result *r)
{
    for (guint i = 0; r->ties != NULL && i < r->ties->len; i++) {
        const qm_storage_dep *t = r->ties->pdata[i];

        cli_warn("disks of %s are on the %s, and Pacemaker can still stop or "
                 "move that (resource %s).  Outside of the cluster nothing "
                 "stops the VM before: shut it down yourself first",
                 r->info.name, t->text, t->id);
    }
}

static const char *
fate(const qm_unprotect_result *r)
{
    if (!r->running)
        return "stay off";
    return r->request->restart || r->request->stopped
               ? "be shut down"
               : "resume from its saved memory";
}

static void
print_plan(const qm_unprotect_result *r, GString *out)
{
    g_autofree char *own = g_strjoinv(", ", r->own);

    g_string_append_printf(out,
                           "%s would %s, the reservations of its LUNs be "
                           "released, and ",
                           r->info.name, fate(r));
    if (r->before != NULL)
        g_string_append_printf(out,
                               "resource %s be ocf:heartbeat:VirtualDomain's "
                               "again, with config=%s.\n",
                               r->target->resource, r->before->config);
    else
        g_string_append_printf(
            out,
            "resource %s%s%s be removed, and the VM be "
            "defined in libvirt on %s%s.\n",
            r->target->resource, *own != '\0' ? " and constraints " : "", own,
            r->self.name,
            r->running && r->request->restart ? " and started" : "");
    g_string_append_printf(out, "Its vault stays: %s\n", r->target->vault);
}

static void
print_text(const qm_unprotect_result *r, GString *out)
{
    if (r->request->dry_run) {
        print_plan(r, out);
        return;
    }
    g_string_append_printf(
        out,
        "%s is %s again, on %s%s.\nIts vault stays, and is not needed any "
        "more: %s\n",
        r->info.name, r->before != NULL ? "VirtualDomain's" : "libvirt's",
        r->self.name, r->started ? ", and runs" : "", r->target->vault);
}

static void
print_json(const qm_unprotect_result *r, GString *out)
{
    g_autoptr(JsonBuilder) b = json_builder_new();

    json_builder_begin_object(b);
    cli_json_string(b, "vm", r->info.name);
    cli_json_uuid(b, "uuid", r->info.uuid);
    cli_json_string(b, "resource", r->target->resource);
    cli_json_string(b, "vault", r->target->vault);
    cli_json_bool(b, "dry_run", r->request->dry_run);
    cli_json_string(b, "node", r->self.name);
    cli_json_bool(b, "started", r->started);
    json_builder_set_member_name(b, "constraints");
    json_builder_begin_array(b);
    for (char **id = r->own; *id != NULL; id++)
        json_builder_add_string_value(b, *id);
    json_builder_end_array(b);
    json_builder_set_member_name(b, "storage");
    json_builder_begin_array(b);
    for (guint i = 0; r->ties != NULL && i < r->ties->len; i++)
        json_builder_add_string_value(
            b, ((const qm_storage_dep *) r->ties->pdata[i])->id);
    json_builder_end_array(b);
    json_builder_end_object(b);
    cli_json_print(b, out);
}

static void
print_completed(const cli_options *o, const qm_handed_back *done, GString *out)
{
    g_autoptr(JsonBuilder) b = NULL;

    if (!o->json) {
        g_string_append_printf(out, "%s is VirtualDomain's again.\n",
                               done->vd->vm);
        return;
    }
    b = json_builder_new();
    json_builder_begin_object(b);
    cli_json_string(b, "vm", done->vd->vm);
    cli_json_string(b, "uuid", NULL);
    cli_json_string(b, "resource", done->vd->id);
    cli_json_string(b, "vault", NULL);
    cli_json_bool(b, "dry_run", false);
    cli_json_string(b, "node", done->node.name);
    cli_json_bool(b, "started", done->runs);
    json_builder_set_member_name(b, "constraints");
    json_builder_begin_array(b);
    json_builder_end_array(b);
    json_builder_set_member_name(b, "storage");
    json_builder_begin_array(b);
    json_builder_end_array(b);
    json_builder_end_object(b);
    cli_json_print(b, out);
}

bool
cli_unprotect(const cli_options *o, GString *out, GError **error)
{
    const qm_unprotect_request request = {.vm = o->args[0],
                                          .restart = o->restart,
                                          .stopped = o->stopped,
                                          .dry_run = o->dry_run};
    g_auto(qm_unprotect_result) result = {0};

    if (!qm__op_unprotect(&o->op, &request, &result, error))
        return false;
    if (result.completed.vd != NULL)
        print_completed(o, &result.completed, out);
    else if (o->json)
        print_json(&result, out);
    else
        print_text(&result, out);
    warn_of_ties(&result);
    return true;
}
