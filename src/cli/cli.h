/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_H
#define QM_CLI_H

/*
 * The program quickmig without its main().
 */
#include "ops/move/move.h"
#include "options.h"
#include "terminal/output.h"

/* The statement that follows fills an array or object, which is closed behind
 * it.  So it must not be left by return, break or continue. */
#define CLI_JSON_ARRAY(b, key)                                                 \
    CLI_JSON_BLOCK((cli_json_array(b, key), true), json_builder_end_array(b),  \
                   G_PASTE(open_, __LINE__))
/* Unless it is @known, the member is null, and the statement is skipped. */
#define CLI_JSON_OBJECT(b, key, known)                                         \
    CLI_JSON_BLOCK(cli_json_object_if(b, key, known),                          \
                   json_builder_end_object(b), G_PASTE(open_, __LINE__))
/* An object without a key. */
#define CLI_JSON_ELEMENT(b)                                                    \
    CLI_JSON_BLOCK((json_builder_begin_object(b), true),                       \
                   json_builder_end_object(b), G_PASTE(open_, __LINE__))
#define CLI_JSON_BLOCK(begin, end, open)                                       \
    for (bool open = (begin); open; (void) (end), open = false)

/* Exit codes; see quickmig(8). */
enum {
    CLI_EXIT_OK = 0,
    CLI_EXIT_FAILURE = 1,
    CLI_EXIT_USAGE = 2,
    CLI_EXIT_NOT_FOUND = 3,
    CLI_EXIT_REFUSED = 4,
    CLI_EXIT_WARNINGS = 5,
    CLI_EXIT_ERRORS = 6
};

/* An error that is the result of a look: its code is the exit code. */
#define CLI_FINDINGS (cli_findings_quark())
GQuark cli_findings_quark(void);

/* Runs one command line (without the program's name); prints what it has to
 * say and returns the exit code. */
int cli_run(char **argv);
/* Prints a command's output and its error, if any.  Returns the exit code. */
int cli_finish(const GString *out, const GError *error);
/* The exit code for @error; NULL: success. */
int cli_exit_code(const GError *error);

extern const cli_command cli_commands[];
extern const size_t cli_n_commands;

bool cli_vault_create(const cli_options *o, cli_output *out, GError **error);
bool cli_vault_rebuild(const cli_options *o, cli_output *out, GError **error);
bool cli_vault_show(const cli_options *o, cli_output *out, GError **error);
bool cli_vault_edit(const cli_options *o, cli_output *out, GError **error);
bool cli_vault_set_cpu(const cli_options *o, cli_output *out, GError **error);
bool cli_vault_move(const cli_options *o, cli_output *out, GError **error);
bool cli_pool_add(const cli_options *o, cli_output *out, GError **error);
bool cli_pool_list(const cli_options *o, cli_output *out, GError **error);
bool cli_pool_remove(const cli_options *o, cli_output *out, GError **error);
bool cli_pool_recover(const cli_options *o, cli_output *out, GError **error);
/* A table, or the member "pools", of qm_pool_report. */
void cli_pools_text(const GPtrArray *pools, GString *out);
void cli_pools_json(JsonBuilder *b, const GPtrArray *pools);
/* Prints qm_protect_item.  An error: one of them has failed. */
bool cli_protected_print(const cli_options *o, const GPtrArray *items,
                         cli_output *out, GError **error);
bool cli_status(const cli_options *o, cli_output *out, GError **error);
bool cli_history(const cli_options *o, cli_output *out, GError **error);
bool cli_power(const cli_options *o, cli_output *out, GError **error);
bool cli_drain(const cli_options *o, cli_output *out, GError **error);
bool cli_undrain(const cli_options *o, cli_output *out, GError **error);
bool cli_cluster_stop(const cli_options *o, cli_output *out, GError **error);
bool cli_cluster_start(const cli_options *o, cli_output *out, GError **error);
bool cli_balance(const cli_options *o, cli_output *out, GError **error);
bool cli_hosts(const cli_options *o, cli_output *out, GError **error);
bool cli_verify(const cli_options *o, cli_output *out, GError **error);
bool cli_plan(const cli_options *o, cli_output *out, GError **error);
/* Shows the plan on standard error, and asks.  REFUSED: no, or it cannot be. */
bool cli_plan_confirm(const cli_options *o, const char *node, GError **error);
bool cli_jobs(const cli_options *o, cli_output *out, GError **error);
bool cli_cancel(const cli_options *o, cli_output *out, GError **error);
bool cli_move_vm(const cli_options *o, cli_output *out, GError **error);
/* Runs the moves of a batch as quickmig move does. */
qm_batch_options cli_batch_options(const cli_options *o);
bool cli_attach(const cli_options *o, cli_output *out, GError **error);
bool cli_resize(const cli_options *o, cli_output *out, GError **error);
bool cli_detach(const cli_options *o, cli_output *out, GError **error);
bool cli_protect(const cli_options *o, cli_output *out, GError **error);
bool cli_unprotect(const cli_options *o, cli_output *out, GError **error);
bool cli_capacity(const cli_options *o, cli_output *out, GError **error);
bool cli_doctor(const cli_options *o, cli_output *out, GError **error);
bool cli_discover(const cli_options *o, cli_output *out, GError **error);
bool cli_discard(const cli_options *o, cli_output *out, GError **error);
bool cli_send(const cli_options *o, cli_output *out, GError **error);
bool cli_import(const cli_options *o, cli_output *out, GError **error);
/* @ret_found false: no send of that VM is recorded, and nothing was done. */
bool cli_cancel_send(const cli_options *o, bool *ret_found, cli_output *out,
                     GError **error);

#endif
