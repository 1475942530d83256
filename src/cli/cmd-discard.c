/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig discard.
 */
#include "config.h"
#include "cli.h"
#include "ops/vault/discard.h"

static void
report(const qm_vault_info *info, const qm_record *dropped, cli_output *out)
{
    g_autofree char *size = qm__bytes(dropped->image_length);

    cli_json_vm(out->json, info->name, info->uuid);
    cli_json_number(out->json, "image_id", dropped->image_id);
    cli_json_number(out->json, "bytes", dropped->image_length);
    g_string_append_printf(
        out->text,
        "Saved state of %s discarded (%s); its next start is "
        "a cold boot.\n",
        info->name, size);
}

bool
cli_discard(const cli_options *o, cli_output *out, GError **error)
{
    const qm_discard_request request = {.vm = o->args[0]};
    qm_discard_result result;

    if (!qm__op_discard(&o->op, &request, &result, error))
        return false;
    report(&result.info, &result.dropped, out);
    return true;
}
