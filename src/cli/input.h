/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_INPUT_H
#define QM_CLI_INPUT_H

/*
 * Arguments as src/ops takes them.
 */
#include "ops/preflight.h"
#include "terminal/terminal.h"

/* Reads a domain XML (- is standard input) and parses it. */
bool cli_load_xml(const char *file, char **ret_xml, qm_domxml **ret_dom,
                  GError **error);
/* --no-check and --allow-unfenced as qm_preflight_flag. */
unsigned cli_preflight_flags(const cli_options *o);

#endif
