/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Runs in a child of the watcher, because Pacemaker may take its time.
 */
#include "config.h"
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>
#include "base/log.h"
#include "engine/action/postpone.h"
#include "stop-retry.h"

#define CALL (20 * QM_S)

void
qm__stop_retry(void)
{
    g_auto(GStrv) resources = qm__postponed_stops();

    if (resources[0] == NULL || fork() != 0)
        return;
    (void) signal(SIGCHLD, SIG_DFL);
    (void) signal(SIGUSR1, SIG_IGN);
    for (char **id = resources; *id != NULL; id++) {
        g_autoptr(GError) why = NULL;
        bool retried = false;

        if (!qm__postponed_stop_poll(*id, qm__deadline_in(CALL), &retried,
                                     &why))
            qm__info("%s: its postponed stop is checked again later: %s", *id,
                     why->message);
        else if (retried)
            qm__notice(
                "%s: cleared its postponed stop: Pacemaker probes it again",
                *id);
    }
    _exit(EXIT_SUCCESS);
}
