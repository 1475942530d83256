/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Hands a notification to sendmail or curl.  curl reads the URL from its
 * standard input, so no token appears in an argument.
 *
 * Invariant: whoever sends, both are found and run in the reporter's
 * environment.  So a test proves what the reporter can do.
 */
#include "config.h"
#include <fcntl.h>
#include <string.h>
#include "base/daemon.h"
#include "base/each.h"
#include "base/fail.h"
#include "base/fd.h"
#include "base/runtime.h"
#include "base/spawn.h"
#include "base/timeouts.h"
#include "base/units.h"
#include "notification.h"

#define SEND_TIME     (20 * QM_S)
#define CURLRC        QM_SYSCONFDIR "/quickmig/curlrc"
#define SUBJECT_CHARS 140
#define WORD_CHARS    10 /* an encoded word of RFC 2047 has at most 75 bytes */
#define CHAT_CHARS    3500
#define WRAP_AT       72
#define BREAK_AT      900 /* a line of mail has at most 998 bytes */

static char *
shortened(const char *text, long most)
{
    g_autofree char *valid = g_utf8_make_valid(text, -1), *start = NULL;

    if (g_utf8_strlen(valid, -1) <= most)
        return g_steal_pointer(&valid);
    start = g_utf8_substring(valid, 0, most);
    return g_strconcat(start, "...", NULL);
}

static char *
summary_of(const qm_notification *n, const char *cluster, const char *between,
           long most)
{
    g_autoptr(GString) text = g_string_new(NULL);

    g_string_printf(
        text, "[quickmig%s%s] %s", *cluster != '\0' ? " " : "", cluster,
        n->events->len > 0 && n->level < QM_LEVEL_WARNING ? "Resolved: " : "");
    for (guint i = 0; i < n->stories->len; i++)
        g_string_append_printf(text, "%s%s", i > 0 ? between : "",
                               (const char *) n->stories->pdata[i]);
    return shortened(text->str, most);
}

/* --- mail ---------------------------------------------------------------- */

static void
add_subject(GString *mail, const char *text)
{
    long length = g_utf8_strlen(text, -1);

    g_string_append(mail, "Subject:");
    if (!g_regex_match_simple("[^ -~]|=\\?", text, 0, 0)) {
        g_string_append_printf(mail, " %s\n", text);
        return;
    }
    for (long at = 0; at < length; at += WORD_CHARS) {
        g_autofree char *part =
            g_utf8_substring(text, at, MIN(at + WORD_CHARS, length));
        g_autofree char *encoded =
            g_base64_encode((guchar *) part, strlen(part));

        g_string_append_printf(mail, " =?UTF-8?B?%s?=\n", encoded);
    }
}

static void
add_paragraph(GString *mail, const char *text, size_t width)
{
    for (size_t column = 0; *text != '\0'; text++) {
        bool ends = *text == ' ' && column + 1 + strcspn(text + 1, " ") > width;

        g_string_append_c(mail, ends ? '\n' : *text);
        column = ends ? 0 : column + 1;
    }
    g_string_append_c(mail, '\n');
}

char *
qm__notification_mail(const qm_notification *n, const char *cluster,
                      const char *to)
{
    g_autofree char *subject = summary_of(n, cluster, " ", SUBJECT_CHARS);
    GString *mail = g_string_new(NULL);

    g_string_printf(mail, "To: %s\n", to);
    add_subject(mail, subject);
    g_string_append(mail, "Auto-Submitted: auto-generated\n"
                          "MIME-Version: 1.0\n"
                          "Content-Type: text/plain; charset=UTF-8\n"
                          "Content-Transfer-Encoding: 8bit\n\n");
    QM_EACH_IN (const char, story, n->stories) {
        add_paragraph(mail, story, WRAP_AT);
        g_string_append_c(mail, '\n');
    }
    QM_EACH_IN (const qm_ev, ev, n->events) {
        g_autofree char *time = qm__local_time(ev->time_us),
                        *text = qm__ev_text(ev);

        g_string_append_printf(mail, "%s  ", time);
        add_paragraph(mail, text, BREAK_AT);
    }
    return g_string_free(mail, FALSE);
}

/* NULL: it is not installed. */
static char *
find_program(const qm_receiver *r)
{
    const char *name = r->kind == QM_RECEIVER_MAIL ? "sendmail" : "curl";
    g_auto(GStrv) environment = qm__reporter_environment();
    g_autofree char *list =
        g_strconcat(g_environ_getenv(environment, "PATH"), ":/usr/sbin", NULL);
    g_auto(GStrv) dirs = g_strsplit(list, ":", -1);
    char *found = NULL;

    for (char **dir = dirs; *dir != NULL && found == NULL; dir++) {
        g_autofree char *path = g_build_filename("/", *dir, name, NULL);

        found = g_find_program_in_path(path);
    }
    return found;
}

static bool
run(const char *const *argv, const char *input, int *ret_exit, char **ret_out,
    char **ret_err, GError **error)
{
    g_auto(GStrv) environment = qm__reporter_environment();

    return qm__spawn_in(environment, argv, input, qm__deadline_in(SEND_TIME),
                        ret_exit, ret_out, ret_err, error);
}

static bool
send_mail(const qm_notification *n, const char *cluster, const qm_receiver *r,
          GError **error)
{
    g_autofree char *program = find_program(r), *said = NULL;
    g_autofree char *mail =
        qm__notification_mail(n, cluster, r->url + strlen("mailto:"));
    const char *argv[] = {program, "-i", "-t", NULL};
    int code;

    return run(argv, mail, &code, NULL, &said, error) &&
           (code == 0 ||
            qm__spawn_failed("sendmail", "send the mail", code, said, error));
}

/* --- webhooks ------------------------------------------------------------ */

/* Slack and Mattermost would make links and mentions of these. */
static char *
chat_text(const char *text)
{
    static const char *const escapes[][2] = {{"&", "&amp;"},
                                             {"<", "&lt;"},
                                             {">", "&gt;"},
                                             {"@", "@\u200b"},
                                             {"](", "] ("}};
    GString *out = g_string_new(text);

    for (size_t i = 0; i < G_N_ELEMENTS(escapes); i++)
        (void) g_string_replace(out, escapes[i][0], escapes[i][1], 0);
    return g_string_free(out, FALSE);
}

char *
qm__notification_json(const qm_notification *n, const char *cluster)
{
    g_autofree char *summary = summary_of(n, cluster, "\n", CHAT_CHARS);
    g_autofree char *text = chat_text(summary);
    g_autoptr(JsonNode) root = json_node_new(JSON_NODE_OBJECT);
    JsonArray *events = json_array_new();
    JsonObject *o = json_object_new();

    QM_EACH_IN (const qm_ev, ev, n->events)
        json_array_add_object_element(events, qm__ev_json(ev));
    json_object_set_string_member(o, "text", text);
    json_object_set_string_member(o, "cluster", cluster);
    json_object_set_string_member(o, "severity", qm__level_name(n->level));
    json_object_set_array_member(o, "events", events);
    json_node_take_object(root, o);
    return json_to_string(root, FALSE);
}

/* @options: more lines of curl's configuration. */
static bool
run_curl(const qm_receiver *r, const char *options, GError **error)
{
    g_autofree char *program = find_program(r);
    const char *argv[] = {
        program,
        "--disable",
        "--config",
        g_file_test(CURLRC, G_FILE_TEST_EXISTS) ? CURLRC : "/dev/null",
        "--config",
        "-",
        NULL};
    g_autofree char *config =
        g_strconcat("silent\nshow-error\ngloboff\nno-verbose\nmax-time "
                    "15\noutput /dev/null\n"
                    "write-out %{http_code}\nurl \"",
                    r->url, "\"\n", options, NULL);
    g_autofree char *status = NULL, *said = NULL;
    int code;

    if (!run(argv, config, &code, &status, &said, error))
        return false;
    if (code != 0)
        return qm__fail(error, QM_ERROR_IO, "%s",
                        *said == '\0' || strstr(said, r->url) != NULL
                            ? "curl has failed"
                            : g_strstrip(said));
    return *status == '2' ||
           qm__fail(error, QM_ERROR_IO,
                    "the server answers with HTTP status %s", status);
}

/* A line of curl's configuration is too short for the body. */
static bool
post(const qm_notification *n, const char *cluster, const qm_receiver *r,
     GError **error)
{
    g_autofree char *body = qm__notification_json(n, cluster), *options = NULL;
    g_autofree char *path =
        g_build_filename(qm__run_dir(), "notification.XXXXXX", NULL);
    g_auto(qm_fd) fd = g_mkstemp_full(path, O_WRONLY | O_CLOEXEC, 0600);
    bool ok;

    options = g_strconcat("header \"Content-Type: application/json\"\n"
                          "header Expect:\ndata-binary \"@",
                          path, "\"\n", NULL);
    ok =
        fd >= 0 && write(fd, body, strlen(body)) == (ssize_t) strlen(body)
            ? run_curl(r, options, error)
            : qm__fail(error, QM_ERROR_IO, "cannot write to %s", qm__run_dir());
    (void) unlink(path); /* else it goes with the next reboot */
    return ok;
}

bool
qm__can_notify(const qm_receiver *r, GError **error)
{
    g_autofree char *program = find_program(r);

    return program != NULL ||
           qm__fail(error, QM_ERROR_NOT_FOUND, "%s",
                    r->kind == QM_RECEIVER_MAIL
                        ? "sendmail is missing: install a mail transfer agent, "
                          "such as postfix or msmtp-mta"
                        : "curl is missing: install it");
}

bool
qm__notification_send(const qm_notification *n, const char *cluster,
                      const qm_receiver *r, GError **error)
{
    if (!qm__can_notify(r, error))
        return false;
    if (r->kind == QM_RECEIVER_HEARTBEAT)
        return run_curl(r, "", error);
    return (r->kind == QM_RECEIVER_MAIL ? send_mail : post)(n, cluster, r,
                                                            error);
}
