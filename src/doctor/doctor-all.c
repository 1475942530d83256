/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * doctor --all: every node examines itself, because a vault may be out of reach
 * for only one of them.  Equal findings of several nodes are merged.
 */
#include "config.h"
#include <string.h>
#include "doctor.h"
#include "ops/lookup/vm-report.h"
#include "pacemaker/cib.h"

enum { CHECK, SEVERITY, SUBJECT, TEXT, FIX, COLUMNS };

typedef struct {
    GStrv findings; /* COLUMNS for each */
} answer;

QM_DEFINE_RESULT_CLEANUP(answer, qm__remote_doctor)

/* Of a check that this version does not have. */
static const cli_check unknown = {.name = "other", .meaning = ""};

/* --- on each node -------------------------------------------------------- */

static bool
examine(const qm_op_context *caller, const void *request, void *ret,
        GError **error)
{
    const qm_op_context ctx = {.timeout = caller->timeout, .move_timeout = -1};
    g_autoptr(GStrvBuilder) texts = g_strv_builder_new();
    g_autoptr(GPtrArray) findings = NULL;
    cli_patient patient = {0};
    unsigned skipped;

    cli_patient_gather(&ctx, &patient);
    findings = cli_examine(&patient, &skipped);
    QM_EACH_IN (const cli_finding, f, findings) {
        const char *fields[] = {f->check->name, cli_severity_name(f->severity),
                                f->subject, f->text, f->mend ?: ""};

        for (size_t i = 0; i < G_N_ELEMENTS(fields); i++)
            g_strv_builder_add(texts, fields[i]);
    }
    ((answer *) ret)->findings = g_strv_builder_end(texts);
    cli_patient_clear(&patient);
    return true;
}

const qm_remote_op qm__remote_doctor = {
    .name = "doctor",
    .run = examine,
    .request = (const qm_field[]){{0}},
    .result = QM_FIELDS(QM_FIELD(LIST, answer, findings)),
    .result_size = sizeof(answer),
    .timeout_s = 120,
};

/* --- findings ------------------------------------------------------------ */

static const cli_check *
check_named(const char *name)
{
    for (size_t i = 0; i < cli_n_checks; i++)
        if (strcmp(cli_checks[i].name, name) == 0)
            return &cli_checks[i];
    return &unknown;
}

static cli_severity
severity_named(const char *name)
{
    for (int s = CLI_ERROR; s > CLI_INFO; s--)
        if (strcmp(cli_severity_name((cli_severity) s), name) == 0)
            return (cli_severity) s;
    return CLI_INFO;
}

static cli_finding *
find_same(const GPtrArray *findings, const cli_finding *like)
{
    QM_EACH_IN (cli_finding, f, findings)
        if (f->check == like->check && strcmp(f->subject, like->subject) == 0 &&
            strcmp(f->text, like->text) == 0)
            return f;
    return NULL;
}

static void
found_by(cli_finding *f, const char *node)
{
    if (f->nodes == NULL)
        f->nodes = g_ptr_array_new_with_free_func(g_free);
    g_ptr_array_add(f->nodes, g_strdup(node));
}

static void
take_finding(char *const *row, const char *node, GPtrArray *findings)
{
    const cli_finding told = {.check = check_named(row[CHECK]),
                              .severity = severity_named(row[SEVERITY]),
                              .subject = row[SUBJECT],
                              .text = row[TEXT]};
    cli_finding *same = find_same(findings, &told);

    if (same == NULL) {
        same = g_memdup2(&told, sizeof told);
        same->subject = g_strdup(told.subject);
        same->text = g_strdup(told.text);
        same->mend = *row[FIX] != '\0' ? g_strdup(row[FIX]) : NULL;
        g_ptr_array_add(findings, same);
    }
    found_by(same, node);
}

void
cli_round_take(char *const *texts, const char *node, GPtrArray *findings)
{
    guint length = texts != NULL ? g_strv_length((char **) texts) : 0;

    for (guint i = 0; i + COLUMNS <= length; i += COLUMNS)
        take_finding(texts + i, node, findings);
}

/* --- on the node that asks ----------------------------------------------- */

static void
free_node(gpointer data)
{
    cli_node *n = data;

    qm__channel_close(n->channel);
    g_free(n->name);
    g_free(n->error);
    g_free(n);
}

static void
fail(cli_node *n, const GError *why)
{
    n->error = g_strconcat(g_error_matches(why, QM_ERROR, QM_ERROR_UNSUPPORTED)
                               ? "it has an older quickmig"
                               : why->message,
                           ": run quickmig doctor there", NULL);
}

GPtrArray *
cli_round_begin(const qm_op_context *ctx)
{
    GPtrArray *nodes = g_ptr_array_new_with_free_func(free_node);
    g_autoptr(qm_status) status = NULL;
    qm_node self;

    if (!qm__this_node(&self, NULL) ||
        !qm__status_load(qm__op_deadline(ctx), &status, NULL))
        return nodes; /* the checks say why */
    QM_EACH (at, status->hosts) {
        cli_node *n = g_new0(cli_node, 1);
        g_autoptr(GError) why = NULL;

        n->name = g_strdup(at->name);
        g_ptr_array_add(nodes, n);
        if (at->id != self.id && !at->online)
            n->error = g_strdup("it is offline");
        else if (at->id != self.id)
            n->channel =
                qm__remote_begin(ctx, &qm__remote_doctor, at->id, NULL, &why);
        if (why != NULL)
            fail(n, why);
    }
    return nodes;
}

void
cli_round_end(const qm_op_context *ctx, GPtrArray *nodes, const cli_patient *p,
              GPtrArray *findings)
{
    QM_EACH_IN (cli_finding, f, findings)
        found_by(f, cli_self_name(p));
    QM_EACH_IN (cli_node, n, nodes) {
        g_autoptr(GError) why = NULL;
        g_auto(answer) a = {0};

        if (n->channel != NULL &&
            !qm__remote_end(ctx, &qm__remote_doctor, n->channel, &a, &why))
            fail(n, why);
        cli_round_take(a.findings, n->name, findings);
    }
}
