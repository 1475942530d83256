/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_CMD_VM_H
#define QM_CLI_CMD_VM_H

/*
 * Commands for the daily work with one VM.
 */
#include "options.h"

bool cli_console(const cli_options *o, cli_output *out, GError **error);
bool cli_move_disk(const cli_options *o, cli_output *out, GError **error);
bool cli_release(const cli_options *o, cli_output *out, GError **error);
bool cli_remove(const cli_options *o, cli_output *out, GError **error);
/* Parameters, or the placement through cli_set(). */
bool cli_set_any(const cli_options *o, cli_output *out, GError **error);
bool cli_set(const cli_options *o, cli_output *out, GError **error);
bool cli_show(const cli_options *o, cli_output *out, GError **error);
bool cli_snapshot(const cli_options *o, cli_output *out, GError **error);
bool cli_backup(const cli_options *o, cli_output *out, GError **error);
/* --bandwidth in bytes per second; 0: not given. */
bool cli_bandwidth(const cli_options *o, uint64_t *ret, GError **error);
bool cli_restore(const cli_options *o, cli_output *out, GError **error);
bool cli_restore_all(const cli_options *o, cli_output *out, GError **error);
bool cli_schedule_set(const cli_options *o, cli_output *out, GError **error);
bool cli_schedule_show(const cli_options *o, cli_output *out, GError **error);
/* A path for another node, or the address or NULL as it is.  The caller frees.
 */
char *cli_absolute(const char *path);
bool cli_clone(const cli_options *o, cli_output *out, GError **error);
bool cli_uri(const cli_options *o, cli_output *out, GError **error);
/* False without an error: no disk of that VM is being moved. */
bool
cli_cancel_disk_move(const cli_options *o, cli_output *out, GError **error);

#endif
