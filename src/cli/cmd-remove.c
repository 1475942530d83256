/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig remove.
 */
#include "config.h"
#include "cmd-vm.h"
#include "ops/unprotect/remove.h"

bool
cli_remove(const cli_options *o, cli_output *out, GError **error)
{
    const qm_remove_request request = {.vm = o->args[0], .force = o->force};
    g_auto(qm_remove_result) r = {0};

    if (!qm__remote_run(&o->op, &qm__remote_remove, request.vm, &request, &r,
                        error))
        return false;
    if (o->json) {
        cli_json_vm(out->json, r.info.name, r.info.uuid);
        cli_json_string(out->json, "vault", r.vault);
        cli_json_list(out->json, "disks", r.disks);
        return true;
    }
    if (r.vault_only) {
        g_string_append_printf(out->text, "The vault of %s is %s: %s\n",
                               r.info.name,
                               r.vault_is_lun ? "erased" : "removed", r.vault);
        return true;
    }
    g_string_append_printf(
        out->text,
        "%s is removed. These are left; other VMs may still use them:\n",
        r.info.name);
    QM_EACH_STRING (disk, r.disks)
        g_string_append_printf(out->text, "  %s\n", disk);
    if (r.vault_is_lun)
        g_string_append_printf(out->text, "  %s (the LUN of its vault)\n",
                               r.vault);
    return true;
}
