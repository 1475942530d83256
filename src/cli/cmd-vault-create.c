/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig vault create.
 */
#include "config.h"
#include "cli.h"
#include "ops/check/preflight.h"
#include "ops/vault/vault-create.h"

static void
print_text(const qm_vault_create_result *c, GString *out)
{
    g_autofree char *room = qm__bytes(c->info.image_capacity);
    g_autofree char *memory = qm__bytes(c->dom->memory);

    g_string_append_printf(out, "Vault of %s created: %s\n", c->dom->name,
                           c->url->text);
    g_string_append_printf(out, "Space for saved state: %s (VM memory: %s)\n",
                           room, memory);
    QM_EACH_IN (const qm_disk_check, check, c->checks) {
        g_autofree char *size = qm__bytes(check->size);

        g_string_append_printf(
            out, "Disk %s: %s%s%s\n", check->disk->target,
            check->result == QM_DISK_CHECKED ? size : "",
            check->result != QM_DISK_CHECKED ? ""
            : check->unfenced
                ? ", UNFENCED: its resource needs allow_unfenced=true"
                : ", can be reserved",
            check->result == QM_DISK_CHECKED
                ? ""
                : qm__disk_result_name(check->result));
    }
    g_string_append_printf(out,
                           "\nCreate the resource with crmsh\n\n%s\n"
                           "or with pcs\n\n%s",
                           c->crm, c->pcs);
}

static void
print_disks(const qm_vault_create_result *c, JsonBuilder *b)
{
    CLI_JSON_ARRAY (b, "disks")
        QM_EACH_IN (const qm_disk_check, check, c->checks)
            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "disk", check->disk->target);
                cli_json_string(b, "portal", check->disk->url->portal);
                cli_json_string(b, "target", check->disk->url->iqn);
                cli_json_number(b, "lun", (uint64_t) check->disk->url->lun);
                cli_json_string(b, "check",
                                qm__disk_result_name(check->result));
                cli_json_number(b, "size", check->size);
            }
}

static void
print_json(const qm_vault_create_result *c, JsonBuilder *b)
{
    cli_json_vm(b, c->dom->name, c->dom->uuid);
    cli_json_string(b, "vault", c->url->text);
    cli_json_number(b, "format", c->info.format);
    cli_json_number(b, "memory", c->dom->memory);
    cli_json_number(b, "image_capacity", c->info.image_capacity);
    print_disks(c, b);
    cli_json_names(b, "warnings", c->warnings);
    cli_json_string(b, "resource", c->resource);
    cli_json_string(b, "crm", c->crm);
    cli_json_string(b, "pcs", c->pcs);
}

bool
cli_vault_create(const cli_options *o, cli_output *out, GError **error)
{
    const qm_vault_create_request request = {.vault = o->args[0],
                                             .xml = o->xml,
                                             .preflight =
                                                 cli_preflight_flags(o),
                                             .force = o->force};
    g_auto(qm_vault_create_result) result = {0};

    if (o->xml == NULL)
        return qm__fail_usage(
            error, "vault create: --xml FILE is missing: the VM's domain "
                   "XML, as virsh dumpxml --inactive --security-info prints "
                   "it");
    if (!qm__op_vault_create(&o->op, &request, &result, error))
        return false;
    if (o->json)
        print_json(&result, out->json);
    else
        print_text(&result, out->text);
    return true;
}
