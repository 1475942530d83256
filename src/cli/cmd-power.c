/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig start, stop, shutdown, poweroff and reboot.
 */
#include "config.h"
#include "base/timeouts.h"
#include "cli.h"
#include "ops/vm/power.h"
#include "ops/remote/holder.h"

static char *
describe(qm_power_action action, const qm_power_result *r)
{
    const char *already = r->changed ? "" : " already";
    g_autofree char *size = qm__bytes(r->record.image_length);

    if (r->preview != NULL)
        return g_strconcat("would ", r->preview, NULL);
    if (action == QM_POWER_START)
        return g_strdup_printf("runs on %s%s", r->node,
                               !r->changed ? already
                               : r->booted ? "; it was booted"
                               : r->resumed
                                   ? "; it has resumed from its saved memory"
                                   : "");
    if (action == QM_POWER_REBOOT)
        return g_strdup_printf("was rebooted, and runs on %s", r->node);
    if (!r->has_record)
        return g_strdup_printf("is stopped%s", already);
    if (r->record.state == QM_STATE_SAVED)
        return g_strdup_printf(
            "is stopped%s; its memory is saved (%s), and its next start "
            "resumes from it.\nBefore you change or restore its disks, turn it "
            "off: quickmig shutdown %s, or quickmig poweroff %s",
            already, size, r->resource, r->resource);
    return g_strdup_printf("is off%s: %s", already,
                           r->cause != NULL ? r->cause : "");
}

static void
print_json(const qm_power_result *r, JsonBuilder *b)
{
    cli_json_string(b, "vm", r->vm);
    cli_json_string(b, "resource", r->resource);
    cli_json_string(b, "state", r->state);
    cli_json_string(b, "node", r->node);
    cli_json_bool(b, "changed", r->changed);
    cli_json_string(b, "cause", r->cause);
    cli_json_number(b, "total_ms", (uint64_t) (r->total_us / QM_MS));
}

bool
cli_power(const cli_options *o, cli_output *out, GError **error)
{
    const qm_power_request request = {.vm = o->args[0],
                                      .action = o->action,
                                      .force = o->force,
                                      .dry_run = o->dry_run};
    g_auto(qm_power_result) result = {0};
    g_autofree char *holder = NULL, *what = NULL, *text = NULL;

    if (!qm__op_power(&o->op, &request, &result, error))
        return false;
    /* Otherwise quickmigd does it a little later. */
    if (!o->dry_run && result.has_record && result.record.state == QM_STATE_OFF)
        (void) qm__op_hold(&o->op, result.resource, &holder, NULL);
    what = describe(request.action, &result);
    text = g_strjoin(" ", result.vm, what, NULL);
    print_json(&result, out->json);
    cli_json_bool(out->json, "dry_run", o->dry_run);
    cli_json_string(out->json, "text", text);
    g_string_append_printf(out->text, "%s\n", text);
    return true;
}
