/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Command line parsing.  A word is a command only when it matches exactly,
 * and a command takes only the options that its table entry names: a
 * mistyped word never does something else than what was meant.
 */
#include "config.h"
#include <string.h>
#include "base/parse.h"
#include "base/strv.h"
#include "base/timeouts.h"
#include "config/param-value.h"
#include "ops/check/preflight.h"
#include "options.h"
#include "terminal/output.h"

#define MAX_TIMEOUT 86400 /* seconds */
#define NOT_SET     (-1)

static const cli_option help_option =
    CLI_OPTION("help", 'h', NONE, help, NULL, "print this help");

/* For scripts that pass it to every command, also to one that asks nothing. */
static gboolean unasked;
static const GOptionEntry yes_entry[2] = {
    {.long_name = "yes", .short_name = 'y', .arg_data = &unasked}};

/* The sections of --help, with the first word of each command.  A command
 * that none of them names is listed last. */
static const struct {
    const char *title, *words;
} tasks[] = {
    {"Everyday commands",
     "status protect move start stop shutdown reboot poweroff console"},
    {"Checks and diagnosis", "doctor verify history jobs hosts plan capacity"},
    {"Events and notifications", "events incidents acknowledge notify"},
    {"A VM's settings", "show set edit uri"},
    {"Disks and data", "snapshot backup schedule restore clone attach detach "
                       "resize move-disk release"},
    {"Maintenance", "drain undrain balance cancel cluster"},
    {"Adding and removing VMs", "discover import send unprotect remove"},
    {"Vaults and saved memory", "pool vault discard"},
};

/* What virsh, crm and pcs call our commands. */
static const struct {
    const char *word, *command;
} synonyms[] = {
    {"add", "protect"},       {"check", "doctor"},
    {"delete", "remove"},     {"destroy", "poweroff"},
    {"dominfo", "show"},      {"dumpxml", "vault show VM --xml"},
    {"evacuate", "drain"},    {"help", "--help"},
    {"info", "show"},         {"list", "status"},
    {"log", "history"},       {"ls", "status"},
    {"migrate", "move"},      {"nodes", "hosts"},
    {"restart", "reboot"},    {"resume", "start"},
    {"rm", "remove"},         {"save", "stop"},
    {"standby", "drain"},     {"unstandby", "undrain"},
    {"version", "--version"},
};

void
cli_options_free(cli_options *options)
{
    if (options == NULL)
        return;
    for (const cli_option *o = options->table; o->name != NULL; o++) {
        if (o->type == G_OPTION_ARG_STRING || o->type == G_OPTION_ARG_FILENAME)
            g_free(G_STRUCT_MEMBER(char *, options, o->at));
        else if (o->type == G_OPTION_ARG_STRING_ARRAY)
            g_strfreev(G_STRUCT_MEMBER(GStrv, options, o->at));
    }
    g_strfreev(options->args);
    g_free(options);
}

unsigned
cli_preflight_flags(const cli_options *o)
{
    return (o->no_check ? QM_PREFLIGHT_SKIP : 0) |
           (o->allow_unfenced ? QM_PREFLIGHT_UNFENCED : 0);
}

/* Does @argv begin with the words of @name?  Returns how many; 0: no. */
static unsigned
match_words(const char *name, char **argv)
{
    g_auto(GStrv) words = g_strsplit(name, " ", -1);
    unsigned n;

    for (n = 0; words[n] != NULL; n++)
        if (argv[n] == NULL || strcmp(words[n], argv[n]) != 0)
            return 0;
    return n;
}

/* "create, show, edit": what may follow @word; NULL: it begins no command. */
static char *
subcommands(const cli_command *commands, size_t n_commands, const char *word)
{
    g_autoptr(GString) list = g_string_new(NULL);
    size_t length = strlen(word);

    for (size_t i = 0; i < n_commands; i++)
        if (strncmp(commands[i].name, word, length) == 0 &&
            commands[i].name[length] == ' ')
            g_string_append_printf(list, "%s%s", list->len > 0 ? ", " : "",
                                   commands[i].name + length + 1);
    return list->len > 0 ? g_string_free(g_steal_pointer(&list), FALSE) : NULL;
}

/* Is one letter wrong, missing or extra, or are two swapped? */
static bool
is_typo(const char *a, const char *b)
{
    for (; *a != '\0' && *a == *b; a++)
        b++;
    if (*a == '\0' || *b == '\0')
        return strlen(a) + strlen(b) == 1;
    return strcmp(a + 1, b + 1) == 0 || strcmp(a + 1, b) == 0 ||
           strcmp(a, b + 1) == 0 ||
           (a[0] == b[1] && a[1] == b[0] && strcmp(a + 2, b + 2) == 0);
}

static char *
first_word(const cli_command *command)
{
    return g_strndup(command->name, strcspn(command->name, " "));
}

/* What may be meant by @word; NULL: nothing is close. */
static char *
suggest(const cli_command *commands, size_t n_commands, const char *word)
{
    for (size_t i = 0; i < G_N_ELEMENTS(synonyms); i++)
        if (strcmp(synonyms[i].word, word) == 0)
            return g_strdup(synonyms[i].command);
    for (size_t i = 0; i < n_commands; i++) {
        g_autofree char *first = first_word(&commands[i]);

        if (is_typo(word, first))
            return g_steal_pointer(&first);
    }
    return NULL;
}

bool
cli_find_command(const cli_command *commands, size_t n_commands, char **argv,
                 const cli_command **ret_command, unsigned *ret_words,
                 GError **error)
{
    g_autofree char *subs = NULL, *meant = NULL;

    for (size_t i = 0; i < n_commands; i++) {
        unsigned words = match_words(commands[i].name, argv);

        if (words > 0) {
            *ret_command = &commands[i];
            *ret_words = words;
            return true;
        }
    }
    if (argv[0] == NULL)
        return qm__fail_usage(error, "no command given; see quickmig --help");
    if (argv[0][0] == '-')
        return qm__fail_usage(error, "unknown option %s; see quickmig --help",
                              argv[0]);
    subs = subcommands(commands, n_commands, argv[0]);
    if (subs != NULL && argv[1] == NULL)
        return qm__fail_usage(error, "%s: one of %s is missing", argv[0], subs);
    if (subs != NULL)
        return qm__fail_usage(error, "unknown command %s %s; %s takes %s",
                              argv[0], argv[1], argv[0], subs);
    meant = suggest(commands, n_commands, argv[0]);
    if (meant != NULL)
        return qm__fail_usage(error,
                              "unknown command %s; did you mean quickmig %s?",
                              argv[0], meant);
    return qm__fail_usage(error, "unknown command %s; see quickmig --help",
                          argv[0]);
}

/* GLib would read "012" as octal, so a number goes to @number as text. */
static void
add_entry(GOptionGroup *group, const cli_option *option, cli_options *options,
          char **number)
{
    bool is_number = option->type == G_OPTION_ARG_INT;
    const GOptionEntry entry[2] = {
        {.long_name = option->name,
         .short_name = option->letter,
         .arg = is_number ? G_OPTION_ARG_STRING : option->type,
         .arg_data =
             is_number ? number : G_STRUCT_MEMBER_P(options, option->at)}};

    g_option_group_add_entries(group, entry);
}

/* @numbers gets an element for each option. */
static GOptionGroup *
build_group(const cli_command *command, cli_options *options,
            GPtrArray *numbers)
{
    GOptionGroup *group = g_option_group_new("", "", "", NULL, NULL);

    while (command->options[numbers->len].name != NULL)
        g_ptr_array_add(numbers, NULL);
    for (guint i = 0; i < numbers->len; i++)
        add_entry(group, &command->options[i], options,
                  (char **) &numbers->pdata[i]);
    add_entry(group, &help_option, options, NULL);
    g_option_group_add_entries(group, yes_entry);
    return group;
}

static bool
parse_number(const cli_option *option, const char *text, int *ret,
             GError **error)
{
    int64_t n;

    if (strcmp(option->arg, "SECONDS") != 0) {
        if (!qm__parse_number(text, 0, G_MAXINT, &n))
            return qm__fail_usage(
                error, "--%s takes a whole number from 0, not \"%s\"",
                option->name, text);
        *ret = (int) n;
        return true;
    }
    if (!qm__parse_time(text, QM_S, &n) || n == 0 || n > MAX_TIMEOUT * QM_S)
        return qm__fail_usage(
            error,
            "--%s takes 1 to %d seconds, or a time such as 5min, not \"%s\"",
            option->name, MAX_TIMEOUT, text);
    *ret = (int) ((n + QM_S - 1) / QM_S);
    return true;
}

/* For an option that takes the values of a resource parameter.  Gives @value
 * its plain spelling. */
static bool
parse_choice(const char *parameter, char **value)
{
    char *plain;

    if (*value == NULL)
        return true;
    if (!qm__parameter_parse(qm__parameter_find(parameter), *value, &plain,
                             NULL))
        return false;
    g_free(*value);
    *value = plain;
    return true;
}

static bool
parse_values(cli_options *o, const GPtrArray *numbers, GError **error)
{
    int64_t priority;

    for (guint i = 0; i < numbers->len; i++)
        if (numbers->pdata[i] != NULL &&
            !parse_number(&o->table[i], numbers->pdata[i],
                          G_STRUCT_MEMBER_P(o, o->table[i].at), error))
            return false;
    /* It is a text, because an empty one removes the setting. */
    if (o->priority != NULL &&
        qm__parse_number(o->priority, G_MININT, G_MAXINT, &priority)) {
        g_free(o->priority);
        o->priority = g_strdup_printf("%d", (int) priority);
    }
    if (!parse_choice("stop_action", &o->stop_action))
        return qm__fail_usage(error,
                              "--stop-action takes auto, save, shutdown or "
                              "poweroff");
    if (!parse_choice("health_check", &o->health_check))
        return qm__fail_usage(error,
                              "--health-check takes report, restart or off");
    return parse_choice("mode", &o->mode) ||
           qm__fail_usage(error, "--mode takes quick, live, direct or auto");
}

static bool
check_values(const cli_command *command, cli_options *options,
             const GPtrArray *numbers, GError **error)
{
    unsigned n = g_strv_length(options->args);
    g_auto(GStrv) names = g_strsplit(command->args, " ", -1);

    if (options->help)
        return true;
    if (n < command->min_args)
        return qm__fail_usage(
            error, "%s: %s is missing; see quickmig %s --help", command->name,
            n < g_strv_length(names) ? names[n] : "an argument", command->name);
    if (n > command->max_args)
        return qm__fail_usage(error, "%s: one argument too many: %s",
                              command->name, options->args[command->max_args]);
    return parse_values(options, numbers, error) ||
           qm__fail_prefixed(error, "%s: ", command->name);
}

bool
cli_parse_options(const cli_command *command, char **argv,
                  cli_options **ret_options, GError **error)
{
    g_autoptr(cli_options) options = g_new0(cli_options, 1);
    g_autoptr(GPtrArray) numbers = g_ptr_array_new_with_free_func(g_free);
    g_autoptr(GOptionContext) context = g_option_context_new(NULL);
    g_autoptr(GError) e = NULL;
    g_auto(GStrv) rest = NULL;

    options->table = command->options;
    options->action = command->action;
    options->op.timeout = CLI_DEFAULT_TIMEOUT;
    options->op.move_timeout = NOT_SET;
    g_option_context_set_help_enabled(context, FALSE);
    g_option_context_set_main_group(context,
                                    build_group(command, options, numbers));
    /* GLib takes the first argument for the program's name. */
    qm__strv_append(&rest, "quickmig");
    qm__strv_extend(&rest, (const char *const *) argv);
    if (!g_option_context_parse_strv(context, &rest, &e))
        return qm__fail_usage(error, "%s: %s; see quickmig %s --help",
                              command->name, e->message, command->name);
    /* GLib leaves a separating "--" in place when something follows it. */
    options->args = g_strdupv(rest + (g_strcmp0(rest[1], "--") == 0 ? 2 : 1));
    if (!check_values(command, options, numbers, error))
        return false;
    *ret_options = g_steal_pointer(&options);
    return true;
}

static void
help_row(cli_table *t, const cli_option *o)
{
    g_autofree char *left = NULL;
    char letter[5] = "    ";

    if (o->letter != 0)
        g_snprintf(letter, sizeof letter, "-%c, ", o->letter);
    left = g_strdup_printf("  %s--%s%s%s", letter, o->name,
                           o->arg != NULL ? " " : "",
                           o->arg != NULL ? o->arg : "");
    cli_table_row(t, left, o->help, NULL);
}

static void
help_options(const cli_option *options, GString *out)
{
    g_autoptr(cli_table) t = cli_table_new(NULL);

    for (const cli_option *o = options; o->name != NULL; o++)
        help_row(t, o);
    help_row(t, &help_option);
    cli_table_print(t, out);
}

void
cli_help_command(const cli_command *command, GString *out)
{
    g_string_append_printf(out, "Usage: quickmig %s%s%s [OPTION]...\n\n%s.\n",
                           command->name, command->args[0] != '\0' ? " " : "",
                           command->args, command->summary);
    if (command->detail != NULL)
        g_string_append_printf(out, "\n%s\n", command->detail);
    g_string_append(out, "\nOptions:\n");
    help_options(command->options, out);
}

/* Moves the commands that begin with @word (NULL: all) from @rest to @t. */
static void
help_commands(GPtrArray *rest, const char *word, cli_table *t)
{
    for (guint i = 0; i < rest->len;) {
        const cli_command *c = rest->pdata[i];
        g_autofree char *first = first_word(c), *left = NULL;

        if (word != NULL && strcmp(word, first) != 0) {
            i++;
            continue;
        }
        left = g_strdup_printf("  %s %s", c->name, c->args);
        cli_table_row(t, left, c->summary, NULL);
        g_ptr_array_remove_index(rest, i);
    }
}

/* @words NULL: all of @rest. */
static void
help_section(GPtrArray *rest, const char *title, const char *words,
             GString *out)
{
    g_autoptr(cli_table) t = cli_table_new(NULL);
    g_auto(GStrv) list = g_strsplit(words != NULL ? words : "", " ", -1);
    guint before = rest->len;

    QM_EACH_STRING (word, list)
        help_commands(rest, word, t);
    if (words == NULL)
        help_commands(rest, NULL, t);
    if (rest->len < before)
        g_string_append_printf(out, "\n%s:\n", title);
    cli_table_print(t, out);
}

void
cli_help(const cli_command *commands, size_t n_commands, GString *out)
{
    g_autoptr(GPtrArray) rest = g_ptr_array_new();

    g_string_append(out, "Usage: quickmig COMMAND [ARGUMENT]... [OPTION]...\n"
                         "\n"
                         "Manages highly available virtual machines.\n");
    for (size_t i = 0; i < n_commands; i++)
        g_ptr_array_add(rest, (gpointer) &commands[i]);
    for (size_t i = 0; i < G_N_ELEMENTS(tasks); i++)
        help_section(rest, tasks[i].title, tasks[i].words, out);
    help_section(rest, "Other commands", NULL, out);
    g_string_append(
        out, "\nVM is a resource, a VM's name or a vault's address:\n"
             "  iscsi://[user@]host[:port]/iqn/lun[?secret=NAME],\n"
             "  ceph://[user@]monitor/pool/vault[?secret=NAME], or an absolute "
             "directory.\n"
             "\nOptions:\n"
             "  -h, --help     print this help; quickmig COMMAND --help for a "
             "command's\n"
             "      --version  print the version\n"
             "\nSee quickmig(8), and quickmig-json(7) for --json.\n");
}
