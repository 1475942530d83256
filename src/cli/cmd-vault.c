/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig vault show and vault edit.
 */
#include "config.h"
#include <inttypes.h>
#include "base/uuid-text.h"
#include "cli.h"
#include "editor.h"
#include "ops/remote/vault-contents.h"
#include "ops/definition/vault-edit.h"
#include "ops/lookup/vm-report.h"

/* --- show --- */

static void
add(cli_table *t, const char *name, const char *value)
{
    cli_table_row(t, name, value, NULL);
}

static void
add_bytes(cli_table *t, const char *name, uint64_t value)
{
    g_autofree char *text = qm__bytes(value);

    add(t, name, text);
}

static void
add_node(cli_table *t, const char *name, const qm_node *node)
{
    if (node->id == 0)
        add(t, name, "-");
    else
        cli_table_printf(t, name, "%s (%u)", node->name, node->id);
}

/* @holder: its reservation key; NULL: none. */
static void
show_text(const qm_vault_contents *c, const qm_record *r, const qm_domxml *dom,
          const char *holder, GString *out)
{
    g_autoptr(cli_table) t = cli_table_new(NULL);
    g_autofree char *time = qm__local_time(r->time_us);

    add(t, "VM", c->info.name);
    add(t, "UUID", QM_UUID_TEXT(c->info.uuid));
    add(t, "Vault", c->url);
    cli_table_printf(t, "Format", "%u", c->info.format);
    add_bytes(t, "Size", c->info.size);
    add_bytes(t, "Space for saved state", c->info.image_capacity);
    add_bytes(t, "VM memory", dom->memory);
    cli_table_printf(t, "Disks", "%u", dom->n_disks);
    cli_table_printf(t, "  behind gates", "%u", dom->disks->len);
    add(t, "State", qm_state_name(r->state));
    add_node(t, qm__has_owner(r) ? "Owner" : "Last owner", &r->owner);
    add_node(t, "Target", &r->target);
    cli_table_printf(t, "Generation", "%" PRIu64, r->generation);
    cli_table_printf(t, "Image", "%" PRIu64, r->image_id);
    add_bytes(t, "  length", r->image_length);
    cli_table_printf(t, "Failed restores", "%u", r->failed_restores);
    add(t, "Since", time);
    add(t, "Cause", r->cause);
    add(t, "Reservation", holder != NULL ? holder : "-");
    cli_table_print(t, out);
}

static void
show_json(const qm_vault_contents *c, const qm_record *r, const qm_domxml *dom,
          const char *holder, JsonBuilder *b)
{
    cli_json_vm(b, c->info.name, c->info.uuid);
    cli_json_string(b, "vault", c->url);
    cli_json_number(b, "format", c->info.format);
    cli_json_number(b, "size", c->info.size);
    cli_json_number(b, "image_capacity", c->info.image_capacity);
    cli_json_number(b, "memory", dom->memory);
    cli_json_number(b, "disks", dom->n_disks);
    cli_json_number(b, "gated_disks", dom->disks->len);
    cli_json_record(b, r);
    cli_json_string(b, "reservation", holder);
    cli_json_string(b, "xml", c->xml);
}

bool
cli_vault_show(const cli_options *o, cli_output *out, GError **error)
{
    g_autoptr(qm_vm_ref) target = NULL;
    g_autoptr(qm_domxml) dom = NULL;
    g_auto(qm_vault_contents) read = {0};
    bool only_xml = o->show_xml && !o->json;
    g_autofree char *holder = NULL;
    qm_record record = {0};

    if (!qm__vm_ref_find(&o->op, o->args[0], &target, error) ||
        !qm__op_vault_contents(
            &o->op, target,
            QM_CONTENTS_XML |
                (only_xml ? 0 : QM_CONTENTS_RECORD | QM_CONTENTS_HOLDER),
            &read, error))
        return false;
    if (only_xml) {
        g_string_append(out->text, read.xml);
        if (!g_str_has_suffix(read.xml, "\n"))
            g_string_append_c(out->text, '\n');
        return true;
    }
    if (!qm_record_in(read.record, read.info.uuid, &record, error) ||
        !qm__domxml_parse(read.xml, &dom, error))
        return false;
    if (read.holder != 0)
        holder = g_strdup_printf("0x%016" PRIx64, read.holder);
    if (o->json)
        show_json(&read, &record, dom, holder, out->json);
    else
        show_text(&read, &record, dom, holder, out->text);
    return true;
}

/* --- edit --- */

/* None is left out silently. */
static bool
check_choice(const cli_options *o, GError **error)
{
    if ((o->xml != NULL) + o->new_disks + o->old_disks + o->noted_disks +
            o->from_running + o->new_firmware <=
        1)
        return true;
    return qm__fail_usage(
        error, "vault edit: one of --xml, --new-disks, --old-disks, "
               "--noted-disks, --from-running and --new-firmware at a time");
}

static qm_edit_action
edit_action(const cli_options *o)
{
    return o->from_running   ? QM_EDIT_FROM_RUNNING
           : o->new_disks    ? QM_EDIT_NEW_DISKS
           : o->old_disks    ? QM_EDIT_OLD_DISKS
           : o->noted_disks  ? QM_EDIT_NOTED_DISKS
           : o->new_firmware ? QM_EDIT_NEW_FIRMWARE
                             : QM_EDIT_XML;
}

static bool
on_edit(void *opaque, const char *old, char **ret, GError **error)
{
    cli_edit **edit = opaque;

    return (*edit != NULL || cli_edit_begin(old, edit, error)) &&
           cli_edit_run(*edit, ret, error);
}

static bool
on_edit_again(void *opaque, const GError *why)
{
    return cli_edit_again(*(cli_edit **) opaque, why);
}

static void
print_edited(const cli_options *o, const qm_vault_edit_result *r,
             cli_output *out)
{
    const char *vm = r->info.name;

    if (o->json) {
        cli_json_vm(out->json, vm, r->info.uuid);
        cli_json_bool(out->json, "changed", r->changed);
    } else if (o->old_disks || o->noted_disks) {
        g_string_append_printf(out->text, "%s starts on the disks %s.\n", vm,
                               o->old_disks ? "that it had before"
                               : r->changed ? "that were recorded last"
                                            : "of its domain XML");
    } else if (o->new_disks) {
        g_string_append_printf(
            out->text,
            "%s takes its disks' LUNs as they are at its next start.\n", vm);
    } else if (o->new_firmware) {
        g_string_append_printf(
            out->text,
            "%s begins its next boot with the UEFI variables and the TPM that "
            "its node has, or with new ones.\n",
            vm);
    } else if (r->changed) {
        g_string_append_printf(
            out->text,
            "XML of %s replaced; it takes effect at the VM's next cold boot.\n",
            vm);
    } else {
        g_string_append_printf(out->text, "XML of %s is unchanged.\n", vm);
    }
}

bool
cli_vault_edit(const cli_options *o, cli_output *out, GError **error)
{
    g_autoptr(cli_edit) edit = NULL;
    const qm_vault_edit_request request = {.vm = o->args[0],
                                           .action = edit_action(o),
                                           .xml = o->xml,
                                           .no_check = o->no_check,
                                           .edit = on_edit,
                                           .edit_again = on_edit_again,
                                           .opaque = &edit};
    qm_vault_edit_result result;

    if (!check_choice(o, error) ||
        ((o->old_disks || o->new_firmware) &&
         !qm__op_may_discard(&o->op, error, "Discard the %s of %s?",
                             o->old_disks ? "data in the snapshot overlays"
                                          : "UEFI variables and TPM state",
                             request.vm)) ||
        !qm__op_vault_edit(&o->op, &request, &result, error))
        return false;
    if (edit != NULL)
        cli_edit_done(edit);
    print_edited(o, &result, out);
    return true;
}
