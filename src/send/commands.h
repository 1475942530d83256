/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SEND_COMMANDS_H
#define QM_SEND_COMMANDS_H

/*
 * The entry points of src/send.
 */
#include "terminal/terminal.h"

bool cli_send(const cli_options *o, GString *out, GError **error);
bool cli_import(const cli_options *o, GString *out, GError **error);
/* @ret_found false: no send of that VM is recorded, and nothing was done. */
bool send_cancel(const cli_options *o, bool *ret_found, GString *out,
                 GError **error);

#endif
