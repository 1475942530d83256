/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_AUDIT_H
#define QM_CLI_AUDIT_H

/*
 * Records who has run which command.
 */
#include "options.h"

/* Runs a command, with the canonical names in @o.  One that changes something
 * is recorded, and has to be admitted (ops/overlap.h).  @argv: what follows its
 * name. */
bool cli_run_recorded(const cli_command *command, char **argv, cli_options *o,
                      cli_output *out, GError **error);
/* @text without what may be a password or token.  Pure; the caller frees. */
char *cli_redact(const char *text);

#endif
