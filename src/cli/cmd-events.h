/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_CMD_EVENTS_H
#define QM_CLI_CMD_EVENTS_H

/*
 * Events, incidents and notifications on the command line.
 */
#include "options.h"

bool cli_events(const cli_options *o, cli_output *out, GError **error);
bool cli_incidents(const cli_options *o, cli_output *out, GError **error);
bool cli_acknowledge(const cli_options *o, cli_output *out, GError **error);
bool cli_notify_add(const cli_options *o, cli_output *out, GError **error);
bool cli_notify_list(const cli_options *o, cli_output *out, GError **error);
bool cli_notify_remove(const cli_options *o, cli_output *out, GError **error);
bool cli_notify_test(const cli_options *o, cli_output *out, GError **error);

/* For status: those that are not acknowledged. */
void cli_incidents_print(GString *out);
void cli_incidents_json(JsonBuilder *b);
/* "2h", "7d", "2027-01-31" or "2027-01-31 03:00".  Pure. */
bool cli_parse_since(const char *text, int64_t now_us, int64_t *ret_us,
                     GError **error);

#endif
