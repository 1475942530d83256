/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig backup.
 */
#include "config.h"
#include "base/parse.h"
#include "cli.h"
#include "cmd-vm.h"
#include "ops/backup/backup-batch.h"
#include "pacemaker/backup-schedule.h"

typedef struct {
    const cli_options *o;
    cli_output *out;
    unsigned vms, failed;
    GError *last; /* failure */
} tally;

static const char *
level_of(const qm_backup_result *r)
{
    return r->incremental ? "incremental" : "full";
}

static void
print_text(const qm_backup_result *r, bool dry_run, GString *text)
{
    g_autofree char *size = qm__bytes(r->bytes);

    g_string_append_printf(text, "%s: ", r->info.name);
    if (r->unchanged)
        g_string_append(text, "unchanged since the backup");
    else if (dry_run)
        g_string_append_printf(text, "would get its next %s backup",
                               level_of(r));
    else
        g_string_append_printf(text, "%s backup of %s%s", level_of(r), size,
                               r->quiesced ? ", quiesced," : "");
    g_string_append_printf(text, " in %s\n", r->dir);
    for (char **id = r->deleted; dry_run && id != NULL && *id != NULL; id++)
        g_string_append_printf(text, "  would delete %s\n", *id);
}

static void
print_json(const char *vm, const qm_backup_result *r, const GError *why,
           JsonBuilder *b)
{
    CLI_JSON_ELEMENT (b) {
        cli_json_string(b, "vm", r->info.name[0] != '\0' ? r->info.name : vm);
        cli_json_error(b, "error", why);
        if (why == NULL) {
            cli_json_string(b, "point", r->point);
            cli_json_string(b, "directory", r->dir);
            cli_json_string(b, "level", level_of(r));
            cli_json_bool(b, "quiesced", r->quiesced);
            cli_json_bool(b, "unchanged", r->unchanged);
            cli_json_number(b, "bytes", r->bytes);
            cli_json_list(b, "deleted", r->deleted);
            cli_json_list(b, "damaged", r->damaged);
        }
    }
}

static void
on_done(void *opaque, const char *vm, const qm_backup_result *r,
        const GError *why)
{
    tally *t = opaque;

    t->vms++;
    if (!t->o->forget)
        print_json(vm, r, why, t->out->json);
    if (why != NULL) {
        t->failed++;
        g_clear_error(&t->last);
        t->last = g_error_copy(why);
        if (!t->o->forget && (t->o->all || g_strv_length(t->o->args) > 2))
            cli_warn("%s was not backed up: %s", vm, why->message);
    } else if (t->o->forget) {
        g_string_append_printf(
            t->out->text, "%s: its last backup is no longer reported\n", vm);
    } else {
        print_text(r, t->o->dry_run, t->out->text);
    }
}

static const char *
find_misuse(const cli_options *o)
{
    if (o->forget)
        return o->dry_run ? "--forget has no --dry-run" : NULL;
    return (o->args[1] != NULL) == (bool) o->all
               ? "give either VMs or --all, and then DIR"
               : NULL;
}

bool
cli_bandwidth(const cli_options *o, uint64_t *ret, GError **error)
{
    uint64_t rate = 0;

    if (o->bandwidth != NULL && !qm__parse_rate(o->bandwidth, &rate))
        return qm__fail_usage(error,
                              "--bandwidth takes bytes per second, such as "
                              "100M or 100MB/s, not \"%s\"",
                              o->bandwidth);
    if (rate > 0 && rate < QM_BANDWIDTH_MIN)
        return qm__fail_usage(error,
                              "--bandwidth takes 1M or more, which is %d bytes "
                              "per second; \"%s\" is %d",
                              QM_BANDWIDTH_MIN, o->bandwidth, (int) rate);
    *ret = rate;
    return true;
}

bool
cli_backup(const cli_options *o, cli_output *out, GError **error)
{
    guint last = g_strv_length(o->args) - 1;
    g_autofree char *dir = g_canonicalize_filename(o->args[last], NULL);
    g_auto(GStrv) vms = g_strdupv(o->args);
    tally t = {.o = o, .out = out};
    qm_backup_batch batch = {.vms = vms, .done = on_done, .opaque = &t};

    if (find_misuse(o) != NULL)
        return qm__fail_usage(error, "backup: %s", find_misuse(o));
    if (!o->forget) {
        g_clear_pointer(&vms[last], g_free);
        batch.vms = o->all ? NULL : vms;
        batch.local = o->local;
        batch.each = (qm_backup_request){
            .dir = dir,
            .full = o->full,
            .no_compress = o->no_compress,
            .dry_run = o->dry_run,
            .verify = o->verify,
            .new_destination = o->new_destination,
            .keep = {(unsigned) o->keep, (unsigned) o->keep_daily,
                     (unsigned) o->keep_weekly, (unsigned) o->keep_monthly}};
    }
    if (!cli_bandwidth(o, &batch.each.bandwidth, error))
        return qm__fail_prefixed(error, "backup: ");
    cli_json_bool(out->json, "dry_run", o->dry_run);
    cli_json_array(out->json, "backups");
    if (!qm__op_backup(&o->op, &batch, &t.last) ||
        (t.failed > 0 && (t.vms == 1 || o->forget))) {
        json_builder_reset(out->json); /* the error is the whole document */
        json_builder_begin_object(out->json);
        return qm__propagate(error, &t.last);
    }
    json_builder_end_array(out->json);
    g_clear_error(&t.last);
    return t.failed == 0 ||
           qm__fail(error, QM_ERROR_IO, "%u of %u VMs were not backed up",
                    t.failed, t.vms);
}
