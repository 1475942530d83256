/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <stdio.h>
#include <unistd.h>
#include "base/plain.h"
#include "ops/definition/disk-overrides.h"
#include "print.h"
#include "cmd-vm.h"
#include "base/timeouts.h"
#include "pacemaker/backup-failure.h"
#include "cli.h"

static void
disks_json(JsonBuilder *b, const char *name, const qm_source_note *note,
           const GPtrArray *disks)
{
    CLI_JSON_ARRAY (b, name)
        QM_EACH_IN (const qm_disk, s, disks)
            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "disk", s->target);
                cli_json_string(b, "source", s->source);
                cli_json_string(b, "only_on",
                                s->place == QM_SOURCE_HOST ? note->node : NULL);
                cli_json_bool(b, "snapshot", s->snapshot);
                cli_json_number(b, "since_us",
                                (uint64_t) MAX(note->time_us, 0));
            }
}

void
cli_disks_now_json(JsonBuilder *b, const qm_source_note *note)
{
    disks_json(b, "disks_now", note, note->disks);
    disks_json(b, "disks_added", note, note->added);
    cli_json_list(b, "devices_changed", note->devices);
}

/* Nothing if there are no @lines. */
static void
add_section(cli_table *t, const char *vm, const char *title, GStrv lines)
{
    if (lines[0] != NULL)
        cli_table_printf(t, NULL, "%s %s:", vm, title);
    QM_EACH_STRING (line, lines)
        cli_table_printf(t, NULL, "  %s", line);
}

void
cli_outage_print(const qm_outage *down, const char *vm, qm_state state,
                 GString *out)
{
    g_autoptr(cli_table) t = cli_table_new(NULL);
    g_auto(GStrv) lines = qm__outage_lines(down);
    g_autofree char *mend = qm__outage_fix(down);

    add_section(t, vm, "is down", lines);
    if (!down->recovering)
        cli_table_printf(t, NULL, "  fix: %s", mend);
    if (state == QM_STATE_SAVED && down->failures->len == 0)
        cli_table_printf(t, NULL, "  its memory is kept");
    else if (state == QM_STATE_SAVED)
        cli_table_printf(
            t, NULL,
            "  its memory is kept; for a cold boot, first run: quickmig "
            "discard %s",
            down->resource != NULL ? down->resource : vm);
    g_string_append_c(out, '\n');
    cli_table_print(t, out);
}

void
cli_pending_json(JsonBuilder *b, const qm_vm_report *look)
{
    const qm_source_note *note = look->sources;
    bool current = qm__devices_are_current(note, &look->record);

    cli_json_list(b, "deferred", current ? note->deferred : NULL);
    cli_json_list(b, "pending", current ? note->pending : NULL);
}

void
cli_pending_print(const qm_vm_report *look, GString *out)
{
    const qm_source_note *note = look->sources;
    g_autoptr(cli_table) t = cli_table_new(NULL);

    if (!qm__devices_are_current(note, &look->record) ||
        (note->pending[0] == NULL && note->deferred[0] == NULL))
        return;
    add_section(t, look->info.name,
                "gets these settings at its next migration or start",
                note->deferred);
    add_section(t, look->info.name, "has changes that wait for quickmig reboot",
                note->pending);
    g_string_append_c(out, '\n');
    cli_table_print(t, out);
}

void
cli_watch_show(const char *text, bool json)
{
    g_autofree char *plain = g_strdup(text);
    bool terminal = !json && isatty(STDOUT_FILENO);

    (void) printf("%s%s%s", terminal ? "\033[H\033[J" : "",
                  terminal ? qm__plain_lines(plain) : plain, json ? "\n" : "");
    (void) fflush(stdout);
}

void
cli_backup_json(JsonBuilder *b, const qm_vm_report *look)
{
    const qm_data_note *d = look->sources != NULL ? &look->sources->data : NULL;
    qm_restore_test test = qm__restore_test(look->target->restore_test);

    CLI_JSON_OBJECT (b, "restore_test", test.time_us != 0) {
        cli_json_time(b, "time", test.time_us);
        cli_json_string(b, "result", qm__restore_verdict_name(test.verdict));
        cli_json_string(b, "detail", test.detail);
    }
    CLI_JSON_OBJECT (
        b, "backup",
        d != NULL && (d->backup_us != 0 || qm__vm_backup_error(look) != NULL)) {
        cli_json_time(b, "time", d->backup_us);
        cli_json_string(b, "directory", d->backup_dir);
        cli_json_string(b, "error", qm__vm_backup_error(look));
    }
}

/* A failure is among its problems. */
static void
print_restore_test(const qm_vm_report *look, GString *out)
{
    qm_restore_test test = qm__restore_test(look->target->restore_test);
    g_autofree char *time = qm__local_time(test.time_us);

    if (test.time_us != 0 && test.verdict != QM_RESTORE_FAILED)
        g_string_append_printf(out, "%s: restore rehearsed %s: %s\n",
                               look->info.name, time, test.detail);
}

void
cli_backup_print(const qm_vm_report *look, GString *out)
{
    const qm_data_note *d = look->sources != NULL ? &look->sources->data : NULL;
    g_autofree char *time = NULL;

    if (d == NULL || d->backup_us == 0 || d->backup_dir == NULL)
        return;
    time = qm__local_time(d->backup_us);
    g_string_append_printf(
        out, "%s: last backup %s (%d h ago), in %s\n", look->info.name, time,
        (int) (MAX(g_get_real_time() - d->backup_us, 0) / (3600 * QM_S)),
        d->backup_dir);
    print_restore_test(look, out);
}
