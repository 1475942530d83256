/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_NAMES_H
#define QM_CLI_NAMES_H

/*
 * The canonical spelling of names: a node's as the CIB has it, and for a VM its
 * resource ID.
 */
#include "options.h"

/* Replaces each argument and option value that the command's usage calls NODE
 * or VM.  An unknown name stays, for the command to report.  Fails if a NODE
 * cannot be looked up. */
bool
cli_resolve_names(const cli_command *command, cli_options *o, GError **error);

/* For a name that may be a VM's, a node's, or neither.  The caller frees. */
char *cli_canonical_name(const qm_op_context *ctx, const char *name);
/* The domain name of a resource; any other @name as it is.  The caller frees.
 */
char *cli_domain_name(const qm_op_context *ctx, const char *name);

#endif
