/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Runs a command.  Only this file prints errors and chooses the exit code.
 */
#include "config.h"
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include <quickmig/error.h>
#include "base/plain.h"
#include "cli.h"
#include "audit.h"

G_DEFINE_QUARK(quickmig - findings - quark, cli_findings)

int
cli_exit_code(const GError *error)
{
    if (error == NULL)
        return CLI_EXIT_OK;
    if (error->domain == QM_USAGE_ERROR)
        return CLI_EXIT_USAGE;
    if (error->domain == CLI_FINDINGS)
        return error->code;
    if (error->domain != QM_ERROR)
        return CLI_EXIT_FAILURE;
    switch ((qm_error_code) error->code) {
    case QM_ERROR_NOT_FOUND:
    case QM_ERROR_UNFORMATTED:
        return CLI_EXIT_NOT_FOUND;
    case QM_ERROR_REFUSED:
    case QM_ERROR_BUSY:
    case QM_ERROR_CONFLICT:
    case QM_ERROR_FOREIGN:
    case QM_ERROR_MISMATCH:
    case QM_ERROR_CANCELLED:
        return CLI_EXIT_REFUSED;
    default:
        return CLI_EXIT_FAILURE;
    }
}

/* The error as the document on standard output, for --json. */
static void
print_json_error(const GError *error, bool line, GString *out)
{
    g_autoptr(JsonBuilder) b = cli_json_new();

    cli_json_error(b, "error", error);
    if (line)
        cli_json_finish_line(b, out);
    else
        cli_json_finish(b, out);
}

int
cli_finish(const GString *out, const GError *error)
{
    /* To a program as it is: g_print() would convert it. */
    if (isatty(STDOUT_FILENO))
        (void) fputs(qm__plain_lines(out->str), stdout);
    else
        (void) fwrite(out->str, 1, out->len, stdout);
    if (fflush(stdout) != 0) {
        g_printerr("quickmig: cannot write to standard output\n");
        return CLI_EXIT_FAILURE;
    }
    if (error != NULL) {
        g_autofree char *why = g_strdup(error->message);

        g_printerr("quickmig: %s\n", qm__one_line(why));
    }
    return cli_exit_code(error);
}

/* On a command line that may be wrong. */
static bool
is_given(char **argv, const char *option)
{
    for (; *argv != NULL && strcmp(*argv, "--") != 0; argv++)
        if (strcmp(*argv, option) == 0)
            return true;
    return false;
}

/* Is the JSON output one object per line?  @command NULL: unknown. */
static bool
prints_lines(const cli_command *command, char **argv)
{
    return (command != NULL && command->json_lines) ||
           is_given(argv, "--watch") || is_given(argv, "-w") ||
           is_given(argv, "--until-done");
}

static void
run_command(const cli_command *command, char **argv, GString *out,
            GError **error)
{
    g_autoptr(cli_options) options = NULL;
    g_autoptr(JsonBuilder) b = cli_json_new();
    bool ok;

    if (!cli_parse_options(command, argv, &options, error))
        return;
    if (options->help) {
        cli_help_command(command, out);
        return;
    }
    cli_connect_terminal(options);
    ok = cli_run_recorded(command, argv, options, &(cli_output){out, b}, error);
    if (options->json)
        cli_json_finish(b, out);
    if (!ok && options->json && out->len == 0)
        print_json_error(*error, options->watch || prints_lines(command, argv),
                         out);
}

int
cli_run(char **argv)
{
    g_autoptr(GString) out = g_string_new(NULL);
    g_autoptr(GError) error = NULL;
    const cli_command *command = NULL;
    unsigned words;

    if (argv[0] != NULL && argv[1] == NULL &&
        (strcmp(argv[0], "--help") == 0 || strcmp(argv[0], "-h") == 0))
        cli_help(cli_commands, cli_n_commands, out);
    else if (argv[0] != NULL && argv[1] == NULL &&
             strcmp(argv[0], "--version") == 0)
        g_string_append(out, "quickmig " PACKAGE_VERSION "\n");
    else if (cli_find_command(cli_commands, cli_n_commands, argv, &command,
                              &words, &error))
        run_command(command, argv + words, out, &error);
    if (error != NULL && error->domain == QM_USAGE_ERROR && out->len == 0 &&
        is_given(argv, "--json"))
        print_json_error(error, prints_lines(command, argv), out);
    return cli_finish(out, error);
}
