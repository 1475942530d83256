/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig doctor: what is wrong with the installation, what it means, and
 * the command that mends it.  The exit code is the worst of it.
 */
#include "config.h"
#include <string.h>
#include <unistd.h>
#include "cli.h"
#include "doctor/doctor.h"

static cli_severity
worst_of(const GPtrArray *findings, const cli_check *check)
{
    cli_severity worst = CLI_FINE;

    QM_EACH_IN (const cli_finding, f, findings)
        if (check == NULL || f->check == check)
            worst = MAX(worst, f->severity);
    return worst;
}

/* "skipped", "fine", or the worst that it found. */
static const char *
result_of(const cli_patient *p, const GPtrArray *findings,
          const cli_check *check)
{
    if (!cli_check_possible(p, check))
        return "skipped";
    return cli_severity_name(worst_of(findings, check));
}

static unsigned
count(const GPtrArray *findings, cli_severity severity)
{
    unsigned n = 0;

    QM_EACH_IN (const cli_finding, f, findings)
        n += f->severity == severity;
    return n;
}

/* Nothing in it may reach the terminal as anything but text. */
static void
print_line(GString *out, const char *left, const char *topic, const char *text)
{
    g_autoptr(cli_table) t = cli_table_new(NULL);
    g_autofree char *cell = g_strdup_printf("%-8s", left);

    cli_table_printf(t, cell, "%s: %s", topic, text);
    cli_table_print(t, out);
}

/* " (found on n2, n3)", where not all have. */
static char *
describe_finders(const cli_finding *f, const GPtrArray *nodes)
{
    GString *text = g_string_new(NULL);
    guint answered = 0;

    QM_EACH_IN (const cli_node, n, nodes)
        answered += n->error == NULL;
    if (f->nodes == NULL || f->nodes->len >= answered)
        return g_string_free(text, FALSE);
    for (guint i = 0; i < f->nodes->len; i++)
        g_string_append_printf(text, "%s%s", i == 0 ? " (found on " : ", ",
                               (const char *) f->nodes->pdata[i]);
    g_string_append_c(text, ')');
    return g_string_free(text, FALSE);
}

static void
print_finding(const cli_finding *f, const GPtrArray *nodes, GString *out)
{
    g_autofree char *where = describe_finders(f, nodes);
    g_autofree char *text =
        g_strdup_printf("%s: %s%s", f->subject, f->text, where);

    print_line(out, cli_severity_name(f->severity), f->check->name, text);
    if (f->mend != NULL)
        print_line(out, "", "fix", f->mend);
}

static char *
summary(const GPtrArray *findings, unsigned skipped)
{
    unsigned errors = count(findings, CLI_ERROR);
    unsigned warnings = count(findings, CLI_WARNING);
    GString *text = g_string_new(NULL);

    g_string_append_printf(text, "%u error%s, %u warning%s", errors,
                           errors == 1 ? "" : "s", warnings,
                           warnings == 1 ? "" : "s");
    if (skipped > 0)
        g_string_append_printf(text, ", %u checks could not be made", skipped);
    return g_string_free(text, FALSE);
}

/* The nodes of which nothing is known. */
static void
print_silent(const GPtrArray *nodes, GString *out)
{
    QM_EACH_IN (const cli_node, n, nodes)
        if (n->error != NULL)
            print_line(out, "unknown", n->name, n->error);
}

static void
print_text(const cli_options *o, const cli_patient *p,
           const GPtrArray *findings, const GPtrArray *nodes, unsigned skipped,
           GString *out)
{
    g_autofree char *total = summary(findings, skipped);

    for (int s = CLI_ERROR; s >= CLI_INFO; s--)
        QM_EACH_IN (const cli_finding, f, findings)
            if ((int) f->severity == s)
                print_finding(f, nodes, out);
    print_silent(nodes, out);
    for (size_t i = 0; o->verbose && i < cli_n_checks; i++)
        if (worst_of(findings, &cli_checks[i]) == CLI_FINE)
            print_line(out, result_of(p, findings, &cli_checks[i]),
                       cli_checks[i].name, cli_checks[i].meaning);
    g_string_append_printf(out, "%zu checks: %s\n", cli_n_checks, total);
}

static void
print_nodes(JsonBuilder *b, const GPtrArray *nodes)
{
    CLI_JSON_ARRAY (b, "nodes")
        QM_EACH_IN (const cli_node, n, nodes)
            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "node", n->name);
                cli_json_string(b, "error", n->error);
            }
}

static void
print_finding_json(JsonBuilder *b, const cli_finding *f)
{
    CLI_JSON_ELEMENT (b) {
        cli_json_string(b, "check", f->check->name);
        cli_json_string(b, "severity", cli_severity_name(f->severity));
        cli_json_string(b, "subject", f->subject);
        cli_json_string(b, "text", f->text);
        cli_json_string(b, "fix", f->mend);
        if (f->nodes != NULL)
            cli_json_names(b, "nodes", f->nodes);
    }
}

static void
print_json(const cli_patient *p, const GPtrArray *findings,
           const GPtrArray *nodes, unsigned skipped, JsonBuilder *b)
{
    cli_json_string(b, "worst", cli_severity_name(worst_of(findings, NULL)));
    cli_json_number(b, "errors", count(findings, CLI_ERROR));
    cli_json_number(b, "warnings", count(findings, CLI_WARNING));
    cli_json_number(b, "skipped", skipped);
    CLI_JSON_ARRAY (b, "checks")
        for (size_t i = 0; i < cli_n_checks; i++)
            CLI_JSON_ELEMENT (b) {
                cli_json_string(b, "name", cli_checks[i].name);
                cli_json_string(b, "meaning", cli_checks[i].meaning);
                cli_json_string(b, "result",
                                result_of(p, findings, &cli_checks[i]));
            }
    CLI_JSON_ARRAY (b, "findings")
        QM_EACH_IN (const cli_finding, f, findings)
            print_finding_json(b, f);
    if (nodes != NULL)
        print_nodes(b, nodes);
}

static bool
judge(const GPtrArray *findings, unsigned skipped, GError **error)
{
    cli_severity worst = worst_of(findings, NULL);
    g_autofree char *total = summary(findings, skipped);

    if (worst < CLI_WARNING)
        return true;
    g_set_error(error, CLI_FINDINGS,
                worst == CLI_ERROR ? CLI_EXIT_ERRORS : CLI_EXIT_WARNINGS,
                "doctor: %s", total);
    return false;
}

bool
cli_doctor(const cli_options *o, cli_output *out, GError **error)
{
    g_autoptr(GPtrArray) nodes = o->all ? cli_round_begin(&o->op) : NULL;
    g_autoptr(GPtrArray) findings = NULL;
    cli_patient patient = {0};
    unsigned skipped;
    bool ok;

    cli_patient_gather(&o->op, &patient);
    findings = cli_examine(&patient, &skipped);
    if (nodes != NULL)
        cli_round_end(&o->op, nodes, &patient, findings);
    if (o->json)
        print_json(&patient, findings, nodes, skipped, out->json);
    else
        print_text(o, &patient, findings, nodes, skipped, out->text);
    ok = judge(findings, skipped, error);
    cli_patient_clear(&patient);
    return ok;
}
