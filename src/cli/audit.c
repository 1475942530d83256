/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A command is recorded when it begins, because its node may not see it end.
 */
#include "config.h"
#include <pwd.h>
#include <unistd.h>
#include "audit.h"
#include "events/event-log.h"
#include "names.h"
#include "ops/overlap.h"
#include "privileges.h"

static bool
only_reads(const cli_command *command, const cli_options *o)
{
    static const char *const readers[] = {
        "capacity",      "discover", "doctor",    "events",
        "history",       "hosts",    "incidents", "jobs",
        "notify list",   "plan",     "pool list", "show",
        "snapshot list", "status",   "uri",       "vault show",
        "schedule show", NULL};

    return o->dry_run || o->list || o->script ||
           g_strv_contains(readers, command->name) ||
           (o->verify && g_str_equal(command->name, "restore"));
}

/* The login's user survives su and sudo. */
static char *
user_name(void)
{
    g_autofree char *login = NULL;
    const struct passwd *user = NULL;

    if (g_getenv("SUDO_USER") != NULL)
        return g_strdup(g_getenv("SUDO_USER"));
    if (g_file_get_contents("/proc/self/loginuid", &login, NULL, NULL))
        user = getpwuid((uid_t) g_ascii_strtoull(login, NULL, 10));
    return g_strdup(user != NULL ? user->pw_name : g_get_user_name());
}

char *
cli_redact(const char *text)
{
    g_autoptr(GRegex) secret = g_regex_new(
        "(?|(https?://)\\S+|(://)\\S+(?=@)|(\\?)\\S+|(health_command=).+)",
        G_REGEX_RAW | G_REGEX_CASELESS | G_REGEX_DOTALL, 0, NULL);

    return g_regex_replace(secret, text, -1, 0, "\\1...", 0, NULL);
}

/* Even a mistyped URL of notify may have a token. */
static char *
command_line(const cli_command *command, char **argv)
{
    GString *line = g_string_new("quickmig ");

    g_string_append(line, command->name);
    for (; *argv != NULL && !g_str_has_prefix(command->name, "notify");
         argv++) {
        g_autofree char *word = cli_redact(*argv);

        g_string_append_printf(line, " %s", word);
    }
    return g_string_free(line, FALSE);
}

/* Only root can write the log, and only on a cluster node. */
bool
cli_run_recorded(const cli_command *command, char **argv, cli_options *o,
                 cli_output *out, GError **error)
{
    g_autofree char *user = NULL, *node = NULL, *line = NULL, *cause = NULL,
                    *text = NULL;

    if (geteuid() != 0 || only_reads(command, o))
        return cli_check_privileges(command, o, error) &&
               cli_resolve_names(command, o, error) &&
               cli_run_handler(command, o, out, error);
    user = user_name();
    node = qm__ev_self();
    line = command_line(command, argv);
    (void) qm__ev_post(QM_EV_COMMAND, user, node, line);
    if (cli_resolve_names(command, o, error) &&
        (o->rehearse ||
         qm__op_admit(command->name, o->as != NULL ? o->as : o->args[0],
                      error)) &&
        cli_run_handler(command, o, out, error))
        return true;
    cause = cli_redact((*error)->message);
    text = g_strconcat(line, ": ", cause, NULL);
    (void) qm__ev_post(QM_EV_COMMAND_FAILED, user, node, text);
    return false;
}
