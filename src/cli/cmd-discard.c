/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig discard.
 */
#include "config.h"
#include "cli.h"
#include "ops/vault/discard.h"

static void
report(const cli_options *o, const qm_vault_info *info,
       const qm_record *dropped, GString *out)
{
    g_autofree char *size = qm__bytes(dropped->image_length);

    if (o->json) {
        g_autoptr(JsonBuilder) b = cli_json_new();

        cli_json_vm(b, info->name, info->uuid);
        cli_json_number(b, "image_id", dropped->image_id);
        cli_json_number(b, "bytes", dropped->image_length);
        cli_json_finish(b, out);
        return;
    }
    g_string_append_printf(
        out,
        "Saved state of %s discarded (%s); its next start is "
        "a cold boot.\n",
        info->name, size);
}

bool
cli_discard(const cli_options *o, GString *out, GError **error)
{
    const qm_discard_request request = {.vm = o->args[0]};
    qm_discard_result result;

    if (!qm__op_discard(&o->op, &request, &result, error))
        return false;
    report(o, &result.info, &result.dropped, out);
    return true;
}
