/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_PRIVILEGES_H
#define QM_CLI_PRIVILEGES_H

/*
 * Which commands an unprivileged user may run.
 */
#include "options.h"

/* AUTH: this user needs root for it. */
bool cli_check_privileges(const cli_command *command, const cli_options *o,
                          GError **error);
/* Runs the command.  Its error says so if root might not have got it. */
bool cli_run_handler(const cli_command *command, const cli_options *o,
                     cli_output *out, GError **error);

#endif
