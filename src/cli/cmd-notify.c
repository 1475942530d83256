/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig notify.  No output has a webhook's URL.
 */
#include "config.h"
#include <stdio.h>
#include <unistd.h>
#include "base/parse.h"
#include "cmd-events.h"
#include "events/event-log.h"
#include "ops/notify/notify.h"
#include "cli.h"

/* With "-", a token appears neither in ps nor in the shell's history.  On a
 * terminal, Enter ends the input. */
static bool
read_argument(const cli_options *o, char **ret, GError **error)
{
    g_autofree char *found = NULL;
    char line[4096];

    if (!g_str_equal(o->args[0], "-")) {
        *ret = g_strdup(o->args[0]);
        return true;
    }
    while (fgets(line, sizeof line, stdin) != NULL) {
        char *text = qm__skip_bom(line);

        if (strlen(line) == sizeof line - 1)
            return qm__fail_usage(error, "the URL is too long");
        if (*g_strstrip(text) != '\0' && found != NULL)
            return qm__fail_usage(error, "standard input has several lines: "
                                         "give one URL at a time");
        if (*text != '\0')
            found = g_strdup(text);
        if (isatty(STDIN_FILENO))
            break;
    }
    if (found == NULL)
        return qm__fail_usage(error, "standard input has no URL");
    *ret = g_steal_pointer(&found);
    return true;
}

static void
add_members(JsonBuilder *b, const qm_receiver *r)
{
    cli_json_string(b, "id", r->id);
    cli_json_string(b, "kind", qm__receiver_kind_name(r->kind));
    cli_json_string(b, "name", r->name);
}

bool
cli_notify_add(const cli_options *o, cli_output *out, GError **error)
{
    g_autoptr(GPtrArray) log = qm__ev_log_load();
    g_autoptr(GPtrArray) all = qm__receivers(log);
    g_autofree char *url = NULL;
    g_autoptr(qm_receiver) r = NULL;
    g_autoptr(GError) why = NULL;
    const qm_receiver *before;

    if (!read_argument(o, &url, &why) ||
        !qm__receiver_new(url, o->heartbeat, &r, &why))
        return qm__fail_usage(error, "notify add: %s", why->message);
    if (!qm__op_notify_set(&o->op, r, true, error))
        return false;
    before = qm__receiver_require(all, r->id, NULL);
    g_string_append_printf(
        out->text, "%s %s; try it with quickmig notify test\n", r->name,
        o->heartbeat ? "is called every minute" : "is notified of incidents");
    add_members(out->json, r);
    cli_json_bool(out->json, "changed",
                  before == NULL || before->kind != r->kind);
    return true;
}

bool
cli_notify_remove(const cli_options *o, cli_output *out, GError **error)
{
    g_autoptr(GPtrArray) log = qm__ev_log_load();
    g_autoptr(GPtrArray) all = qm__receivers(log);
    g_autofree char *what = NULL;
    const qm_receiver *r;

    if (!read_argument(o, &what, error))
        return qm__fail_prefixed(error, "notify remove: ");
    r = qm__receiver_require(all, what, error);
    if (r == NULL || !qm__op_notify_set(&o->op, r, false, error))
        return false;
    g_string_append_printf(out->text, "%s is removed\n", r->name);
    add_members(out->json, r);
    return true;
}

static void
add_row(cli_table *t, JsonBuilder *b, const qm_receiver *r, const char *failure,
        const char *otherwise)
{
    cli_table_row(t, r->id, qm__receiver_kind_name(r->kind), r->name,
                  failure != NULL ? failure : otherwise, NULL);
    CLI_JSON_ELEMENT (b) {
        add_members(b, r);
        cli_json_string(b, "failure", failure);
    }
}

bool
cli_notify_list(const cli_options *o, cli_output *out, GError **error)
{
    g_autoptr(cli_table) t = cli_table_new("ID|KIND|RECEIVER|FAILURE");
    g_autoptr(GPtrArray) log = qm__ev_log_load();
    g_autoptr(GPtrArray) all = qm__receivers(log);
    g_autoptr(GHashTable) open = qm__ev_open(log);

    CLI_JSON_ARRAY (out->json, "receivers")
        QM_EACH_IN (const qm_receiver, r, all) {
            const qm_ev *failure = qm__receiver_failure(r, open);

            add_row(t, out->json, r, failure != NULL ? failure->detail : NULL,
                    "-");
        }
    if (all->len > 0)
        cli_table_print(t, out->text);
    else
        g_string_append(out->text,
                        "nobody is notified: see quickmig notify add --help\n");
    return true;
}

bool
cli_notify_test(const cli_options *o, cli_output *out, GError **error)
{
    g_autoptr(cli_table) t = cli_table_new("ID|KIND|RECEIVER|RESULT");
    g_autoptr(GPtrArray) log = qm__ev_log_load();
    g_autoptr(GPtrArray) all = qm__receivers(log);
    const qm_receiver *only = NULL;
    unsigned failed = 0;

    if (all->len == 0)
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "nobody is notified: see quickmig notify add --help");
    if (o->args[0] != NULL &&
        (only = qm__receiver_require(all, o->args[0], error)) == NULL)
        return false;
    CLI_JSON_ARRAY (out->json, "receivers")
        QM_EACH_IN (const qm_receiver, r, all) {
            g_autoptr(GError) why = NULL;

            if (only != NULL && r != only)
                continue;
            failed += !qm__op_notify_test(&o->op, r, &why);
            add_row(t, out->json, r, why != NULL ? why->message : NULL,
                    r->kind == QM_RECEIVER_MAIL
                        ? "sendmail has accepted it: check your inbox"
                        : "delivered");
        }
    cli_table_print(t, out->text);
    return failed == 0 ||
           qm__fail(error, QM_ERROR_IO, "%u test message%s could not be sent",
                    failed, failed == 1 ? "" : "s");
}
