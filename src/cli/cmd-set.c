/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig set.
 */
#include "config.h"
#include "cmd-vm.h"
#include "config/param-table.h"
#include "ops/vm/set-params.h"
#include "cli.h"

static void
print_json(const qm_set_result *r, bool dry_run, JsonBuilder *b)
{
    cli_json_string(b, "resource", r->resource);
    cli_json_bool(b, "changed", r->changed);
    cli_json_bool(b, "dry_run", dry_run);
    CLI_JSON_ARRAY (b, "parameters")
        QM_EACH_IN (const char, name, r->names)
            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "name", name);
                cli_json_string(b, "value", qm__config_value(r->after, name));
                cli_json_string(b, "previous",
                                qm__config_value(r->before, name));
                cli_json_string(b, "default", qm__config_value(NULL, name));
                cli_json_bool(b, "configured",
                              qm__config_given(r->after, name) != NULL);
            }
}

static char *
show_value(const qm_config *config, const char *name)
{
    static const char *const units[] = {[QM_UNIT_NONE] = "",
                                        [QM_UNIT_MS] = "ms",
                                        [QM_UNIT_SECONDS] = "s",
                                        [QM_UNIT_PERCENT] = "%",
                                        [QM_UNIT_MIB_PER_S] = "MiB/s"};
    const char *value = qm__config_value(config, name);

    return value != NULL
               ? g_strconcat(value, units[qm__parameter_find(name)->unit], NULL)
               : g_strdup("-");
}

static void
print_list(const qm_set_result *r, GString *out)
{
    g_autoptr(cli_table) t = cli_table_new("PARAMETER|SOURCE|VALUE");

    QM_EACH_IN (const char, name, r->names) {
        g_autofree char *value = show_value(r->after, name);

        cli_table_row(t, name,
                      qm__config_given(r->after, name) != NULL ? "set"
                                                               : "default",
                      value, NULL);
    }
    cli_table_print(t, out);
}

static void
print_changes(const qm_set_result *r, bool dry_run, GString *out)
{
    QM_EACH_IN (const char, name, r->names) {
        const qm_parameter *p = qm__parameter_find(name);
        g_autofree char *value = show_value(r->after, name);
        bool same = g_strcmp0(qm__config_given(r->before, name),
                              qm__config_given(r->after, name)) == 0;

        g_string_append_printf(
            out, "%s: %s %s %s", r->resource, name,
            same      ? "is already"
            : dry_run ? "would be"
                      : "is now",
            qm__config_value(r->after, name) != NULL ? value : "unset");
        if (!same && p != NULL && p->applies != NULL)
            g_string_append_printf(out, ", from its next %s", p->applies);
        g_string_append_c(out, '\n');
    }
}

static bool
set_parameters(const cli_options *o, cli_output *out, GError **error)
{
    const qm_set_request request = {.vm = o->args[0],
                                    .assignments = o->args + 1,
                                    .dry_run = o->dry_run,
                                    .force = o->force};
    g_auto(qm_set_result) r = {0};
    const qm_param_problem *p;
    size_t count;
    const qm_parameter *table = qm__parameters(&count);

    if (!qm__op_set(&o->op, &request, &r, error))
        return false;
    for (size_t i = 0; o->list && i < count; i++)
        g_ptr_array_add(r.names, g_strdup(table[i].name));
    for (unsigned i = 0; (p = qm__config_problem(r.after, i)) != NULL; i++)
        qm__op_warn(&o->op, "%s: %s; %s", r.resource, p->cause, p->effect);
    if (o->json)
        print_json(&r, o->dry_run, out->json);
    else if (o->list)
        print_list(&r, out->text);
    else
        print_changes(&r, o->dry_run, out->text);
    return true;
}

bool
cli_set_any(const cli_options *o, cli_output *out, GError **error)
{
    bool placement = o->priority != NULL || o->home != NULL ||
                     o->apart != NULL || o->after != NULL;

    if (placement + (o->args[1] != NULL) + o->list != 1)
        return qm__fail_usage(
            error, "set: give --priority, --home, --apart or --after; or "
                   "NAME=VALUE; or --list");
    return placement ? cli_set(o, out, error) : set_parameters(o, out, error);
}
