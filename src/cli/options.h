/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_OPTIONS_H
#define QM_CLI_OPTIONS_H

/*
 * Command line: a table of commands, each with the options that it takes.
 * The table drives parsing, help and (through the help) the completion.
 */
#include <stdbool.h>
#include <glib.h>
#include "terminal/terminal.h"

void cli_options_free(cli_options *options);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(cli_options, cli_options_free)

/* Which options a command takes, in addition to --help. */
typedef enum {
    CLI_OPT_JSON = 1 << 0,
    CLI_OPT_FORCE = 1 << 1,
    CLI_OPT_NO_CHECK = 1 << 2,
    CLI_OPT_YES = 1 << 3,
    CLI_OPT_SHOW_XML = 1 << 4,
    CLI_OPT_XML_FILE = 1 << 5,
    CLI_OPT_CONNECT = 1 << 6,
    CLI_OPT_VAULT = 1 << 7,
    CLI_OPT_SECRET_FILE = 1 << 8,
    CLI_OPT_LIMIT = 1 << 9,
    CLI_OPT_TIMEOUT = 1 << 10,
    CLI_OPT_MOVE_TIMEOUT = 1 << 11,
    CLI_OPT_WATCH = 1 << 12,
    CLI_OPT_NO_PRECOPY = 1 << 13,
    CLI_OPT_MODE = 1 << 14,
    CLI_OPT_SCRIPT = 1 << 15,
    CLI_OPT_PARALLEL = 1 << 16,
    CLI_OPT_BASELINE = 1 << 17, /* and --force */
    CLI_OPT_SEND = 1 << 18,
    CLI_OPT_LOST = 1 << 19,
    CLI_OPT_UNTIL_DONE = 1 << 20,
    CLI_OPT_STAY = 1 << 21,
    CLI_OPT_DRY_RUN = 1 << 23,
    CLI_OPT_ATTACH = 1 << 22, /* --disk, --force */
    CLI_OPT_ALL = 1 << 24,
    CLI_OPT_PROTECT = 1 << 25, /* --dry-run, --restart, --stopped */
    CLI_OPT_NEW_VAULT = 1 << 26,
    CLI_OPT_ANYWAY = 1 << 27,
    CLI_OPT_UNFENCED = 1 << 28,
    CLI_OPT_NEW_DISKS = 1 << 29, /* and --new-firmware */
    CLI_OPT_IMPORT = 1 << 30,
} cli_option_bit;

/*
 * Does the work.  What it prints on standard output it appends to @out, which
 * is printed even when it fails.
 */
typedef bool (*cli_handler)(const cli_options *options, GString *out,
                            GError **error);

typedef struct {
    const char *name;    /* exact words, "vault create" */
    const char *args;    /* for the usage line, "VAULT"; "" for none */
    const char *summary; /* one line */
    const char *detail;  /* a paragraph for --help; may be NULL */
    unsigned min_args, max_args;
    unsigned options; /* cli_option_bit */
    cli_handler handler;
} cli_command;

/*
 * Finds the command that @argv (without the program's name) begins with.
 * @ret_words: how many arguments its name takes.  Errors: QM_USAGE_ERROR.
 */
bool cli_find_command(const cli_command *commands, size_t n_commands,
                      char **argv, const cli_command **ret_command,
                      unsigned *ret_words, GError **error);

/* Parses what follows the command's name.  Errors: QM_USAGE_ERROR. */
bool cli_parse_options(const cli_command *command, char **argv,
                       cli_options **ret_options, GError **error);

/* --no-check and --allow-unfenced as qm_preflight_flag. */
unsigned cli_preflight_flags(const cli_options *o);

/* Text of "quickmig COMMAND --help" and "quickmig --help". */
void cli_help_command(const cli_command *command, GString *out);
void cli_help(const cli_command *commands, size_t n_commands, GString *out);

#endif
