/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Until the duplicate of a probe's result is removed, any change of the VM's
 * parameters restarts it (pacemaker/probe-history.h).  So that does not wait
 * for the next survey.
 */
#include "config.h"
#include <stdlib.h>
#include "base/log.h"
#include "base/timeouts.h"
#include "node.h"
#include "pacemaker/probe-history.h"

#define POLL_MS 500
#define WAIT    (30 * QM_S) /* for an idle cluster; then the surveys take over */

static void
on_child_exit(GPid pid, gint status, gpointer unused)
{
    qm__probes_watch();
}

static gboolean
poll_announcement(gpointer unused)
{
    g_autoptr(GError) why = NULL;

    if (!qm__probe_announced())
        return G_SOURCE_CONTINUE;
    if (qm__node_spawn("--probes", NULL, -1, on_child_exit, NULL, &why) != 0)
        return G_SOURCE_REMOVE;
    qm__warning("cannot remove a duplicate probe result: %s", why->message);
    return G_SOURCE_CONTINUE;
}

void
qm__probes_watch(void)
{
    (void) g_timeout_add(POLL_MS, poll_announcement, NULL);
}

int
qm__probes_main(void)
{
    g_autoptr(GError) why = NULL;

    if (qm__probe_duplicates_settle(qm__deadline_in(WAIT), &why))
        return EXIT_SUCCESS;
    qm__info("cannot remove a duplicate probe result yet: %s", why->message);
    return EXIT_FAILURE;
}
