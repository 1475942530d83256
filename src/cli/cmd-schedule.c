/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig schedule set, show and remove.
 */
#include "config.h"
#include "base/strv.h"
#include "cli.h"
#include "cmd-vm.h"
#include "names.h"
#include "ops/backup/schedule.h"
#include "pacemaker/cib.h"

static void
print_json(const qm_backup_schedule *s, const char *at, const char *days,
           JsonBuilder *b)
{
    CLI_JSON_OBJECT (b, "schedule", true) {
        cli_json_string(b, "directory", s->directory);
        cli_json_string(b, "at", at);
        cli_json_string(b, "days", days);
        cli_json_time(b, "next",
                      qm__backup_schedule_next(s, g_get_real_time()));
        cli_json_number(b, "keep", s->keep);
        cli_json_number(b, "keep_daily", s->keep_daily);
        cli_json_number(b, "keep_weekly", s->keep_weekly);
        cli_json_number(b, "keep_monthly", s->keep_monthly);
        cli_json_number(b, "bandwidth", s->bandwidth);
        cli_json_list(b, "exclude", s->exclude);
        cli_json_bool(b, "rehearse", s->rehearse);
        cli_json_string(b, "scratch", s->scratch);
    }
}

static bool
print(GStrv settings, cli_output *out, GError **error)
{
    const char *days = qm__strv_value(settings, "days");
    g_autofree char *at = NULL, *next = NULL;
    g_auto(qm_backup_schedule) s = {0};

    if (settings == NULL) {
        cli_json_string(out->json, "schedule", NULL);
        g_string_append(out->text, "No backups are scheduled.\n");
        return true;
    }
    if (!qm__backup_schedule_parse(settings, &s, error))
        return false;
    at = g_strdup_printf("%02u:%02u", s.minute / 60, s.minute % 60);
    next = qm__local_time(qm__backup_schedule_next(&s, g_get_real_time()));
    print_json(&s, at, days, out->json);
    g_string_append_printf(out->text, "Backups go to %s, %s at %s; next: %s\n",
                           s.directory, days != NULL ? days : "daily", at,
                           next);
    QM_EACH_STRING (setting, settings)
        if (!g_regex_match_simple("^(directory|at|days|since)=", setting, 0, 0))
            g_string_append_printf(out->text, "  %s\n", setting);
    if (!(s.keep || s.keep_daily || s.keep_weekly || s.keep_monthly))
        g_string_append(out->text,
                        "Without a --keep option, no backup is deleted.\n");
    return true;
}

/* Frees @value, which may be NULL. */
static void
put(GStrv *settings, const char *name, char *value)
{
    if (value != NULL)
        *settings = g_environ_setenv(*settings, name, value, TRUE);
    g_free(value);
}

static char *
count(int n)
{
    return n != 0 ? g_strdup_printf("%d", n) : NULL;
}

/* In a form that every release reads. */
static char *
rate(uint64_t bytes)
{
    bool in_mib = bytes % (1 << 20) == 0;

    return bytes != 0 ? g_strdup_printf("%" G_GUINT64_FORMAT "%s",
                                        in_mib ? bytes >> 20 : bytes,
                                        in_mib ? "M" : "")
                      : NULL;
}

/* The schedule lists resources, with commas between them. */
static char *
excluded(const cli_options *o)
{
    g_autofree char *typed = g_strjoinv(",", o->exclude);
    g_auto(GStrv) vms = g_strsplit(typed, ",", -1);

    for (char **vm = vms; *vm != NULL; vm++) {
        g_autofree char *name = g_strstrip(*vm);

        *vm = cli_canonical_name(&o->op, name);
    }
    return g_strjoinv(",", vms);
}

/* schedule remove has none of these options. */
bool
cli_schedule_set(const cli_options *o, cli_output *out, GError **error)
{
    g_auto(GStrv) settings = NULL;
    uint64_t bandwidth;
    bool changed;

    if (!cli_bandwidth(o, &bandwidth, error))
        return qm__fail_prefixed(error, "schedule set: ");
    put(&settings, "directory", cli_absolute(o->args[0]));
    put(&settings, "at", g_strdup(o->at));
    put(&settings, "days", g_strdup(o->days));
    put(&settings, "keep", count(o->keep));
    put(&settings, "keep-daily", count(o->keep_daily));
    put(&settings, "keep-weekly", count(o->keep_weekly));
    put(&settings, "keep-monthly", count(o->keep_monthly));
    put(&settings, "bandwidth", rate(bandwidth));
    put(&settings, "exclude", o->exclude != NULL ? excluded(o) : NULL);
    put(&settings, "rehearse", o->rehearse ? g_strdup("true") : NULL);
    put(&settings, "scratch", cli_absolute(o->scratch));
    if (!qm__op_schedule_set(&o->op, settings, o->dry_run, &changed, error))
        return false;
    cli_json_bool(out->json, "changed", changed);
    if (o->dry_run)
        g_string_append(out->text,
                        "Nothing was changed. The result would be:\n");
    return print(settings, out, error);
}

bool
cli_schedule_show(const cli_options *o, cli_output *out, GError **error)
{
    g_auto(GStrv) settings = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__op_cib(&o->op, &cib, error))
        return false;
    settings = qm__backup_schedule_get(cib);
    return print(settings, out, error);
}
