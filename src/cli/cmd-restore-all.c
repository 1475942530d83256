/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig restore --all.
 */
#include "config.h"
#include "cli.h"
#include "cmd-vm.h"
#include "ops/backup/restore-all.h"

static const char *
state_of(const qm_lost_vm *vm)
{
    if (vm->state >= QM_LOST_RESTORED)
        return vm->state == QM_LOST_PRESENT ? "present" : "restored";
    return vm->error != NULL ? "failed" : "planned";
}

static void
print_vm(const qm_lost_vm *vm, cli_table *t, JsonBuilder *b)
{
    const qm_backup_point *p = vm->backup.point;
    g_autofree char *time =
        p != NULL ? qm__local_time(p->label.time_us) : g_strdup("-");
    g_autofree char *disks =
        vm->disks != NULL ? g_strjoinv(" ", vm->disks) : g_strdup("-");

    cli_table_row(t, vm->name, state_of(vm), time,
                  vm->node != NULL ? vm->node : "-", disks, NULL);
    CLI_JSON_ELEMENT (b) {
        cli_json_string(b, "vm", vm->name);
        cli_json_string(b, "state", state_of(vm));
        cli_json_string(b, "point", p != NULL ? p->id : NULL);
        cli_json_time(b, "time", p != NULL ? p->label.time_us : 0);
        cli_json_list(b, "disks", vm->disks);
        cli_json_string(b, "node", vm->node);
        cli_json_error(b, "error", vm->error);
    }
}

static void
print(const qm_restore_all_result *r, cli_output *out)
{
    g_autoptr(cli_table) t = cli_table_new("VM|STATE|BACKUP|NODE|DISKS");

    for (char **line = r->missing; line != NULL && *line != NULL; line++)
        g_string_append_printf(out->text, "%s  %s\n%s",
                               line == r->missing ? "Missing:\n" : "", *line,
                               line[1] == NULL ? "\n" : "");
    cli_json_list(out->json, "missing", r->missing);
    cli_json_bool(out->json, "backups_scheduled", r->scheduled);
    CLI_JSON_ARRAY (out->json, "vms")
        QM_EACH_IN (const qm_lost_vm, vm, r->vms)
            print_vm(vm, t, out->json);
    cli_table_print(t, out->text);
    QM_EACH_IN (const qm_lost_vm, vm, r->vms)
        if (vm->error != NULL)
            g_string_append_printf(out->text, "%s: %s\n", vm->name,
                                   vm->error->message);
}

static bool
check_pairs(GStrv pairs, GError **error)
{
    QM_EACH_STRING (pair, pairs)
        if (!g_regex_match_simple("^[^=]+=.", pair, G_REGEX_RAW, 0))
            return qm__fail_usage(error, "restore: \"%s\" is not OLD=NEW",
                                  pair);
    return true;
}

bool
cli_restore_all(const cli_options *o, cli_output *out, GError **error)
{
    g_autofree char *dir = cli_absolute(o->args[0]), *to = cli_absolute(o->to);
    g_autofree char *scratch = cli_absolute(o->scratch);
    const qm_restore_all_request request = {.dir = dir,
                                            .to = to,
                                            .pool = o->pool,
                                            .scratch = scratch,
                                            .nodes = o->node_map,
                                            .networks = o->networks,
                                            .storage = o->storage_map,
                                            .disks = o->disks,
                                            .exclude = o->exclude,
                                            .start = o->start,
                                            .dry_run = o->dry_run,
                                            .force = o->force};
    g_auto(qm_restore_all_result) r = {0};
    bool ok = check_pairs(o->node_map, error) &&
              check_pairs(o->networks, error) &&
              check_pairs(o->storage_map, error) &&
              qm__op_restore_all(&o->op, &request, &r, error);

    if (r.vms != NULL) {
        cli_json_bool(out->json, "dry_run", o->dry_run);
        print(&r, out);
    }
    if (ok && !o->start && !o->dry_run)
        g_string_append(out->text,
                        "No VM was started. Once the old cluster is certainly "
                        "off, repeat the command with --start.\n");
    if (r.vms != NULL && !r.scheduled)
        g_string_append(out->text,
                        "This cluster has no backup schedule, and a restore "
                        "brings none back: run quickmig schedule set DIR.\n");
    return ok;
}
