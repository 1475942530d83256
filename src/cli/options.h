/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_OPTIONS_H
#define QM_CLI_OPTIONS_H

/*
 * Command line: a table of commands, each with the options that it takes.
 * The table drives parsing, help and (through the help) the completion.
 */
#include <stddef.h>
#include <glib.h>
#include "terminal/terminal.h"

void cli_options_free(cli_options *options);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(cli_options, cli_options_free)

typedef struct cli_option {
    const char *name; /* NULL ends a table */
    char letter;      /* 0: none */
    GOptionArg type;
    size_t at; /* offset in cli_options */
    const char *arg;
    const char *help;
} cli_option;

/* A command's table.  Every command also takes --help. */
#define CLI_OPTIONS(...) ((const cli_option[]){__VA_ARGS__, {0}})
#define CLI_OPTION(name, letter, type, field, arg, help)                       \
    {                                                                          \
        name, letter, G_OPTION_ARG_##type, offsetof(cli_options, field), arg,  \
            help                                                               \
    }
#define CLI_FLAG(name, field, help) CLI_OPTION(name, 0, NONE, field, NULL, help)
#define CLI_TEXT(name, field, arg, help)                                       \
    CLI_OPTION(name, 0, STRING, field, arg, help)

#define CLI_LIST(name, field, arg, help)                                       \
    CLI_OPTION(name, 0, STRING_ARRAY, field, arg, help)

/* Options that several commands share. */
#define CLI_OPT_JSON CLI_FLAG("json", json, "print JSON")
#define CLI_OPT_YES                                                            \
    CLI_OPTION("yes", 'y', NONE, yes, NULL, "do not ask for confirmation")
#define CLI_OPT_XML_FILE                                                       \
    CLI_OPTION("xml", 0, FILENAME, xml, "FILE",                                \
               "domain XML to read; - is standard input")
#define CLI_OPT_TIMEOUT                                                        \
    CLI_OPTION("timeout", 0, INT, op.timeout, "SECONDS",                       \
               "time to wait for a vault or a reply (default 10)")
#define CLI_OPT_MOVE_TIMEOUT                                                   \
    CLI_OPTION("timeout", 0, INT, op.move_timeout, "SECONDS",                  \
               "time limit (default: by memory size, at least 600)")
#define CLI_OPT_MODE                                                           \
    CLI_TEXT("mode", mode, "MODE",                                             \
             "migration mode for this time: quick, live, direct or auto")
#define CLI_OPT_WATCH                                                          \
    CLI_OPTION("watch", 'w', NONE, watch, NULL,                                \
               "keep updating the output until interrupted")

/* Does the work.  What it adds to @out is printed even when it fails. */
typedef bool (*cli_handler)(const cli_options *options, cli_output *out,
                            GError **error);

typedef struct {
    const char *name;    /* exact words, "vault create" */
    const char *args;    /* for the usage line, "VAULT"; "" for none */
    const char *summary; /* one line */
    const char *detail;  /* a paragraph for --help; may be NULL */
    unsigned min_args, max_args;
    const cli_option *options;
    cli_handler handler;
    int action;      /* for a handler that several commands share */
    bool json_lines; /* --json prints one object per line */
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
