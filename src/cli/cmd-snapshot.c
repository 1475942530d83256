/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig snapshot create, list, revert and delete.
 */
#include "config.h"
#include "cli.h"
#include "cmd-vm.h"
#include "base/timeouts.h"
#include "domain/snapshots.h"
#include "ops/remote/holder.h"
#include "ops/data/snapshot.h"
#include "ops/remote/fields.h"
#include "virt/vm-snapshots.h"

static const char *
kind_of(const qm_snapshot_result *r, const qm_vm_snapshot *s)
{
    return r->on_storage          ? "storage"
           : s->overlays->len > 0 ? "external"
                                  : "internal";
}

static void
add_json(JsonBuilder *b, const qm_vm_snapshot *s, const qm_snapshot_result *r)
{
    CLI_JSON_ELEMENT (b) {
        cli_json_string(b, "name", s->name);
        cli_json_time(b, "time", s->time_s * QM_S);
        cli_json_string(b, "kind", kind_of(r, s));
        cli_json_bool(b, "memory", s->memory);
        cli_json_bool(b, "current", s->current);
        cli_json_bool(b, "deleting", g_strcmp0(s->name, r->deleting) == 0);
        cli_json_string(b, "parent", s->parent);
        cli_json_string(b, "description", s->description);
    }
}

static void
print_json(const qm_snapshot_result *r, const GPtrArray *snapshots,
           JsonBuilder *b)
{
    cli_json_vm(b, r->info.name, r->info.uuid);
    cli_json_string(b, "snapshot", r->name);
    cli_json_bool(b, "quiesced", r->quiesced);
    cli_json_string(b, "guest",
                    r->resumed  ? "resumed"
                    : r->booted ? "booted"
                                : NULL);
    CLI_JSON_ARRAY (b, "snapshots")
        QM_EACH_IN (const qm_vm_snapshot, s, snapshots)
            add_json(b, s, r);
}

static void
print_list(const qm_snapshot_result *r, const GPtrArray *snapshots,
           GString *out)
{
    g_autoptr(cli_table) t =
        cli_table_new("NAME|TAKEN|KIND|MEMORY|PARENT|DESCRIPTION");

    QM_EACH_IN (const qm_vm_snapshot, s, snapshots) {
        g_autofree char *time = qm__local_time(s->time_s * QM_S);
        g_autofree char *name = g_strconcat(s->name,
                                            g_strcmp0(s->name, r->deleting) == 0
                                                ? " (partly deleted)"
                                            : s->current ? " (current)"
                                                         : "",
                                            NULL);

        cli_table_row(t, name, time, kind_of(r, s), s->memory ? "yes" : "no",
                      s->parent != NULL ? s->parent : "-",
                      s->description != NULL ? s->description : "-", NULL);
    }
    if (snapshots->len > 0)
        cli_table_print(t, out);
    else
        g_string_append_printf(out, "%s has no snapshots\n", r->info.name);
}

static char *
describe(const cli_options *o, const qm_snapshot_result *r,
         const qm_vm_snapshot *s)
{
    if (o->action == QM_SNAPSHOT_CREATE && s != NULL)
        return g_strdup_printf("%s: snapshot %s created (%s, %s%s)",
                               r->info.name, r->name, kind_of(r, s),
                               s->memory ? "with memory" : "disks only",
                               r->quiesced ? ", quiesced" : "");
    if (o->dry_run)
        return g_strdup_printf(
            "%s would lose all that it has written since snapshot %s; %s",
            r->info.name, r->name,
            r->resumed  ? "the guest would resume from the snapshot's memory"
            : r->booted ? "the guest would be powered off and booted"
                        : "its next start would be a cold boot");
    if (o->action == QM_SNAPSHOT_REVERT)
        return g_strdup_printf(
            "%s: reverted to snapshot %s; %s", r->info.name, r->name,
            r->resumed  ? "the guest has resumed"
            : r->booted ? "the guest was booted"
                        : "it is off, and its next start is a cold boot");
    return g_strdup_printf("%s: snapshot %s deleted", r->info.name, r->name);
}

static void
print(const cli_options *o, const qm_snapshot_result *r, cli_output *out)
{
    g_auto(GStrv) list = qm__snapshots_unpack(r->snapshots);
    g_autoptr(GPtrArray) snapshots = qm__snapshots_parse(list);
    g_autofree char *text = NULL;

    print_json(r, snapshots, out->json);
    if (o->action == QM_SNAPSHOT_LIST) {
        print_list(r, snapshots, out->text);
        return;
    }
    text = describe(o, r, qm__snapshots_find(snapshots, r->name));
    cli_json_bool(out->json, "dry_run", o->dry_run);
    cli_json_string(out->json, "text", text);
    g_string_append_printf(out->text, "%s\n", text);
}

static bool
confirm(const cli_options *o, GError **error)
{
    if (o->action == QM_SNAPSHOT_REVERT)
        return o->dry_run ||
               qm__op_may_discard(
                   &o->op, error,
                   "Discard all that %s has written since snapshot %s?",
                   o->args[0], o->args[1]);
    return o->action != QM_SNAPSHOT_DELETE ||
           qm__op_may_discard(&o->op, error, "Delete snapshot %s of %s?",
                              o->args[1], o->args[0]);
}

bool
cli_snapshot(const cli_options *o, cli_output *out, GError **error)
{
    const qm_snapshot_request request = {.vm = o->args[0],
                                         .action = o->action,
                                         .name = o->args[1],
                                         .description = o->description,
                                         .no_memory = o->no_memory,
                                         .force = o->force,
                                         .dry_run = o->dry_run};
    g_auto(qm_snapshot_result) r = {0};
    bool ok =
        confirm(o, error) && qm__data_run(&o->op, &qm__remote_snapshot,
                                          request.vm, &request, &r, error);

    if (ok)
        print(o, &r, out);
    return ok;
}
