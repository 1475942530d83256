/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig drain and undrain.
 */
#include "config.h"
#include "cli.h"
#include "ops/drain.h"

static void
print_done(const cli_options *o, guint moved, GString *out)
{
    if (o->json) {
        g_autoptr(JsonBuilder) b = json_builder_new();

        json_builder_begin_object(b);
        cli_json_string(b, "node", o->args[0]);
        cli_json_number(b, "moved", moved);
        cli_json_bool(b, "safe", true);
        json_builder_end_object(b);
        cli_json_print(b, out);
        return;
    }
    g_string_append_printf(out,
                           "%s is in standby and runs no VM: it is safe to "
                           "switch it off\n",
                           o->args[0]);
}

bool
cli_drain(const cli_options *o, GString *out, GError **error)
{
    const qm_drain_request request = {.node = o->args[0],
                                      .batch = cli_batch_options(o)};
    unsigned moved;

    if (!qm__op_drain(&o->op, &request, &moved, error))
        return false;
    print_done(o, moved, out);
    return true;
}

static void
print_undrained(const cli_options *o, const qm_undrain_result *r, GString *out)
{
    g_autoptr(JsonBuilder) b = json_builder_new();

    if (!o->json) {
        g_string_append_printf(out, "%s takes VMs again%s", o->args[0],
                               r->up ? "" : " when it is up");
        if (r->moved > 0)
            g_string_append_printf(out, "; %u came back", r->moved);
        g_string_append_c(out, '\n');
        return;
    }
    json_builder_begin_object(b);
    cli_json_string(b, "node", o->args[0]);
    cli_json_number(b, "moved", r->moved);
    json_builder_set_member_name(b, "stayed");
    json_builder_begin_array(b);
    for (char **id = r->stayed; *id != NULL; id++)
        json_builder_add_string_value(b, *id);
    json_builder_end_array(b);
    json_builder_end_object(b);
    cli_json_print(b, out);
}

bool
cli_undrain(const cli_options *o, GString *out, GError **error)
{
    const qm_drain_request request = {
        .node = o->args[0], .batch = cli_batch_options(o), .stay = o->stay};
    qm_undrain_result result = {0};
    bool ok = qm__op_undrain(&o->op, &request, &result, error);

    if (result.stayed != NULL)
        print_undrained(o, &result, out);
    g_strfreev(result.stayed);
    return ok;
}
