/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig backup.  One VM's failure does not keep the others from theirs.
 */
#include "config.h"
#include "cli.h"
#include "cmd-vm.h"
#include "ops/data/backup.h"
#include "ops/data/holder.h"
#include "ops/remote/fields.h"
#include "ops/vault/vault-access.h"

static bool
list_vms(const cli_options *o, GPtrArray *vms, GError **error)
{
    g_autoptr(GPtrArray) all = NULL;

    if ((o->args[1] != NULL) == (bool) o->all || o->keep < 0)
        return qm__fail_usage(error, "backup: %s",
                              o->keep < 0
                                  ? "--keep takes a number from 1"
                                  : "give either VMs or --all, and then DIR");
    for (char **vm = o->args; vm[1] != NULL; vm++)
        g_ptr_array_add(vms, g_strdup(*vm));
    if (o->all && !qm__vm_refs_all(&o->op, &all, error))
        return false;
    for (guint i = 0; o->all && i < all->len; i++)
        g_ptr_array_add(vms, g_strdup(((qm_vm_ref *) all->pdata[i])->resource));
    return true;
}

/* Decided at the start, as on the other nodes: a VM may migrate later. */
static bool
keep_local(const cli_options *o, GPtrArray *vms, GError **error)
{
    qm_node self;

    if (!qm__this_node(&self, error))
        return false;
    for (guint i = vms->len; i-- > 0;) {
        g_autofree char *node = qm__data_node(&o->op, vms->pdata[i]);

        if (node != NULL && g_ascii_strcasecmp(node, self.name) != 0)
            g_ptr_array_remove_index(vms, i);
    }
    return true;
}

static void
report(const char *vm, const qm_backup_result *r, const GError *why,
       JsonBuilder *b, GString *text)
{
    const char *level = r->incremental ? "incremental" : "full";
    g_autofree char *size = qm__bytes(r->bytes);

    json_builder_begin_object(b);
    cli_json_string(b, "vm", r->info.name[0] != '\0' ? r->info.name : vm);
    cli_json_error(b, "error", why);
    if (why == NULL) {
        cli_json_string(b, "point", r->point);
        cli_json_string(b, "directory", r->dir);
        cli_json_string(b, "level", level);
        cli_json_bool(b, "quiesced", r->quiesced);
        cli_json_number(b, "bytes", r->bytes);
        g_string_append_printf(text, "%s: %s backup of %s%s in %s\n",
                               r->info.name, level, size,
                               r->quiesced ? ", quiesced," : "", r->dir);
    }
    json_builder_end_object(b);
}

static bool
forget(const cli_options *o, GString *out, GError **error)
{
    for (char **vm = o->args; *vm != NULL; vm++) {
        qm_backup_result none;

        if (!qm__data_run(&o->op, &qm__remote_backup, *vm,
                          &(qm_backup_request){.vm = *vm}, &none, error))
            return false;
        if (!o->json)
            g_string_append_printf(
                out, "%s: its last backup is no longer reported\n", *vm);
    }
    g_string_append(out, o->json ? "{\"backups\": []}\n" : "");
    return true;
}

bool
cli_backup(const cli_options *o, cli_output *out, GError **error)
{
    g_autofree char *dir =
        g_canonicalize_filename(o->args[g_strv_length(o->args) - 1], NULL);
    qm_backup_request request = {.dir = dir,
                                 .full = o->full,
                                 .no_compress = o->no_compress,
                                 .keep = (unsigned) o->keep};
    g_autoptr(GPtrArray) vms = g_ptr_array_new_with_free_func(g_free);
    g_autoptr(GError) why = NULL;
    guint done = 0;

    if (o->forget)
        return forget(o, out->text, error);
    if (!list_vms(o, vms, error) || (o->local && !keep_local(o, vms, error)))
        return false;
    cli_json_array(out->json, "backups");
    for (guint i = 0; i < vms->len && !qm__op_cancelled(&o->op); i++) {
        g_auto(qm_backup_result) r = {0};

        g_clear_error(&why);
        request.vm = vms->pdata[i];
        done += qm__data_run(&o->op, &qm__remote_backup, request.vm, &request,
                             &r, &why);
        if (why != NULL && vms->len > 1)
            cli_warn("%s was not backed up: %s", request.vm, why->message);
        report(request.vm, &r, why, out->json, out->text);
    }
    json_builder_end_array(out->json);
    if (vms->len == 1 && why != NULL) {
        json_builder_reset(out->json); /* the error is the whole document */
        json_builder_begin_object(out->json);
        return qm__propagate(error, &why);
    }
    if (done < vms->len)
        g_set_error(error, QM_ERROR, QM_ERROR_IO,
                    "%u of %u VMs were not backed up", vms->len - done,
                    vms->len);
    return done == vms->len;
}
