/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig restore and clone.
 */
#include "config.h"
#include "base/share-files.h"
#include <string.h>
#include "cli.h"
#include "cmd-vm.h"
#include "names.h"
#include "ops/backup/backup-check.h"
#include "ops/data/clone.h"
#include "ops/remote/holder.h"
#include "ops/backup/restore.h"
#include "ops/remote/fields.h"
#include "ops/remote/remote.h"
#include "ops/backup/restore-test.h"

/* Another node has another working directory. */
char *
cli_absolute(const char *path)
{
    return path != NULL && strstr(path, "://") == NULL
               ? g_canonicalize_filename(path, NULL)
               : g_strdup(path);
}

static void
print_paths(const char *title, GStrv paths, GString *out)
{
    if (paths != NULL)
        g_string_append_printf(out, "%s\n", title);
    QM_EACH_STRING (path, paths)
        g_string_append_printf(out, "  %s\n", path);
}

static bool
list(const cli_options *o, const char *vm, const char *dir, cli_output *out,
     GError **error)
{
    g_autoptr(cli_table) t = cli_table_new("POINT|TAKEN|LEVEL|STATE");
    g_autoptr(GPtrArray) points = NULL;
    unsigned damaged = 0;

    if (!qm__points_find(dir, vm, &points, error) ||
        !qm__points_check(&(qm_session){.ctx = &o->op}, points, o->verify,
                          error))
        return false;
    qm__points_warn(&o->op, points);
    CLI_JSON_ARRAY (out->json, "backups")
        QM_EACH_IN (const qm_backup_point, p, points) {
            const char *level = p->number > 0 ? "incremental" : "full";
            g_autofree char *time = qm__local_time(p->label.time_us);
            const char *state = p->damage != NULL       ? "damaged"
                                : p->label.data != NULL ? "ok"
                                                        : "unchecked";

            damaged += p->damage != NULL;
            cli_table_row(t, p->id, time, level, state, NULL);
            CLI_JSON_ELEMENT (out->json) {
                cli_json_string(out->json, "point", p->id);
                cli_json_time(out->json, "time", p->label.time_us);
                cli_json_string(out->json, "level", level);
                cli_json_string(out->json, "state", state);
                cli_json_string(out->json, "damage", p->damage);
            }
        }
    if (points->len > 0)
        cli_table_print(t, out->text);
    else
        g_string_append_printf(out->text, "%s has no backup of %s\n", dir, vm);
    if (o->verify && points->len == 0)
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "there is nothing to verify");
    return !o->verify || damaged == 0 ||
           qm__fail(error, QM_ERROR_CORRUPT, "%u of %u backups are damaged",
                    damaged, points->len);
}

static void
print_restore(const qm_restore_result *r, cli_output *out)
{
    g_autofree char *time = qm__local_time(r->time_us);
    g_autofree char *kept = g_strdup_printf(
        "Kept until quickmig restore %s --delete-old:", r->info.name);

    cli_json_vm(out->json, r->info.name, r->info.uuid);
    cli_json_list(out->json, "disks", r->disks);
    cli_json_string(out->json, "point", r->point);
    cli_json_time(out->json, "time", r->time_us);
    cli_json_bool(out->json, "started", r->started);
    cli_json_list(out->json, "kept", r->kept);
    cli_json_list(out->json, "deleted", r->deleted);
    if (r->point != NULL)
        g_string_append_printf(
            out->text, "%s is restored from the backup of %s, and %s\n",
            r->info.name, time, r->started ? "was booted" : "is off");
    else if (r->deleted == NULL)
        g_string_append_printf(
            out->text, "%s has no replaced files to delete\n", r->info.name);
    print_paths("Disks:", r->disks, out->text);
    print_paths(kept, r->kept, out->text);
    print_paths("Deleted:", r->deleted, out->text);
}

static bool
rehearse(const cli_options *o, const qm_restore_request *of, cli_output *out,
         GError **error)
{
    const qm_restore_test_request request = {.vm = of->vm,
                                             .dir = of->dir,
                                             .point = of->point,
                                             .scratch = of->scratch};
    g_auto(qm_restore_test_result) r = {0};

    if (!qm__op_restore_test(&o->op, &request, NULL, &r, error))
        return false;
    cli_json_string(out->json, "vm", request.vm);
    cli_json_string(out->json, "point", r.point);
    cli_json_string(out->json, "result",
                    qm__restore_verdict_name(r.answered
                                                 ? QM_RESTORE_PASSED
                                                 : QM_RESTORE_UNCONFIRMED));
    cli_json_string(out->json, "detail", r.detail);
    g_string_append_printf(out->text,
                           "%s: backup %s was read back and started: %s\n",
                           request.vm, r.point, r.detail);
    return true;
}

static const char *
find_misuse(const cli_options *o)
{
    bool one = o->list || o->verify || o->as != NULL || o->delete_old;

    if (o->all)
        return one || o->rehearse || o->args[1] != NULL || o->point != NULL ||
                       o->vault != NULL
                   ? "--all takes only DIR, and no options for a single VM"
                   : NULL;
    if (o->dry_run || o->start || o->exclude != NULL || o->node_map != NULL ||
        o->networks != NULL || o->storage_map != NULL)
        return "--dry-run, --start, --exclude and the --map options need --all";
    if (o->rehearse && one)
        return "--rehearse does nothing else";
    if (o->args[1] == NULL && (!o->delete_old || o->list || o->verify ||
                               o->as != NULL || o->point != NULL))
        return "DIR is missing";
    if (o->verify &&
        (o->as != NULL || o->point != NULL || o->yes || o->delete_old))
        return "--verify restores nothing, and every restore verifies its "
               "backup";
    if (o->as == NULL && (o->to != NULL || o->disks != NULL ||
                          o->pool != NULL || o->vault != NULL))
        return "--disk, --to, --pool and --vault need --as";
    return o->as != NULL && o->delete_old ? "--as replaces no files" : NULL;
}

/* Backups are stored under the domain name.  The caller frees. */
static char *
vm_of(const cli_options *o, const char *dir)
{
    g_autofree char *own = g_build_filename(dir, o->args[0], NULL);

    return dir != NULL &&
                   (o->list || o->verify || o->rehearse || o->as != NULL) &&
                   !qm__file_may_exist(own)
               ? cli_domain_name(&o->op, o->args[0])
               : g_strdup(o->args[0]);
}

bool
cli_restore(const cli_options *o, cli_output *out, GError **error)
{
    g_autofree char *dir = cli_absolute(o->args[1]), *to = cli_absolute(o->to);
    g_autofree char *scratch = cli_absolute(o->scratch);
    g_autofree char *vm = vm_of(o, dir);
    const qm_restore_request request = {.vm = vm,
                                        .dir = dir,
                                        .point = o->point,
                                        .as = {o->as, to, o->pool, o->vault,
                                               o->as != NULL && o->force,
                                               o->disks},
                                        .scratch = scratch,
                                        .force = o->force,
                                        .delete_old = o->delete_old};
    g_auto(qm_restore_result) r = {0};
    bool ok;

    if (find_misuse(o) != NULL)
        return qm__fail_usage(error, "restore: %s; see quickmig restore --help",
                              find_misuse(o));
    if (o->all)
        return cli_restore_all(o, out, error);
    if (o->rehearse)
        return rehearse(o, &request, out, error);
    if (o->list || o->verify)
        return list(o, vm, dir, out, error);
    if (o->delete_old &&
        !qm__op_may_discard(&o->op, error,
                            "Delete the replaced disks of %s for good?",
                            request.vm))
        return false;
    ok = o->as != NULL ? qm__remote_run_on(&o->op, &qm__remote_restore, NULL,
                                           &request, &r, error)
                       : qm__data_run(&o->op, &qm__remote_restore, request.vm,
                                      &request, &r, error);
    if (ok)
        print_restore(&r, out);
    return ok;
}

bool
cli_clone(const cli_options *o, cli_output *out, GError **error)
{
    g_autofree char *to = cli_absolute(o->to);
    const qm_clone_request request = {
        .vm = o->args[0],
        .as = {o->args[1], to, o->pool, o->vault, o->force, o->disks}};
    g_auto(qm_clone_result) r = {0};

    if (!qm__data_run(&o->op, &qm__remote_clone, request.vm, &request, &r,
                      error))
        return false;
    cli_json_vm(out->json, r.info.name, r.info.uuid);
    cli_json_list(out->json, "disks", r.disks);
    cli_json_bool(out->json, "quiesced", r.quiesced);
    g_string_append_printf(
        out->text,
        "%s is protected, and off. Its guest still has the host name, keys "
        "and static addresses of %s.\n",
        r.info.name, request.vm);
    print_paths("Disks:", r.disks, out->text);
    return true;
}
