/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Files, so that nobody ever waits for the daemon.
 */
#include "config.h"
#include <unistd.h>
#include "daemon.h"
#include "runtime.h"

#define REQUEST "probed" /* an older quickmigd watches this name, too */

bool
qm__daemon_runs(void)
{
    g_autofree char *path =
        g_build_filename(qm__run_dir(), QM_DAEMON_LOCK, NULL);
    pid_t holder;

    return qm__lock_holder(path, &holder, NULL) && holder != 0;
}

void
qm__reconcile_request(void)
{
    g_autofree char *path = g_build_filename(qm__run_dir(), REQUEST, NULL);

    (void) g_file_set_contents(path, "", 0, NULL); /* else it takes longer */
}

bool
qm__reconcile_requested(void)
{
    g_autofree char *path = g_build_filename(qm__run_dir(), REQUEST, NULL);

    return unlink(path) == 0;
}
