/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Starts Pacemaker's command-line tools.  A tool is killed at its deadline,
 * whereas a library call blocks for as long as a daemon hangs.
 */
#include "config.h"
#include "internal.h"

bool
qm__tool_run(const char *const *argv, const char *input, int64_t deadline,
             int *ret_exit, char **ret_out, char **ret_err, GError **error)
{
    return qm__spawn_fed(argv, input, deadline, ret_exit, ret_out, ret_err,
                         error);
}

bool
qm__tool_check(const char *const *argv, const char *input, const char *what,
               int64_t deadline, GError **error)
{
    g_autofree char *err = NULL;
    int code;

    return qm__tool_run(argv, input, deadline, &code, NULL, &err, error) &&
           (code == 0 || qm__spawn_failed(argv[0], what, code, err, error));
}
