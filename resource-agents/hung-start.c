/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt can neither start nor destroy a QEMU that waits for a file server,
 * and its calls cannot be cancelled.  If a failover waits for such a start, the
 * agent exits.  That is as safe as the kill at Pacemaker's timeout.
 */
#include "config.h"
#include <poll.h>
#include <unistd.h>
#include "agent.h"
#include "base/bounded.h"
#include "base/fd.h"
#include "engine/outage/share-outage.h"
#include "pacemaker/failover.h"

#define FIRST_MS   10000
#define EVERY_MS   3000
#define QUERY_TIME (5 * QM_S)

typedef struct {
    const qm_agent *agent;
    int ended; /* an eventfd */
} watch;

static bool
may_continue(const qm_agent *a, GError **error)
{
    g_auto(qm_local) note = {0};
    g_autoptr(qm_mount) hung = NULL;
    g_autofree char *outage = NULL;

    if (qm__local_read(a->params.vault, &note, NULL))
        hung = qm__outage_of_disks(&note, a->params.vault);
    if (hung == NULL || qm__cluster_no_failover(
                            a->resource, qm__deadline_in(QUERY_TIME), error))
        return true;
    outage = qm__mount_outage_text(hung);
    g_prefix_error(error, "%s, and ", outage);
    return false;
}

/* The action gets one more round to give way by itself. */
static gpointer
keep_watch(gpointer data)
{
    const watch *w = data;
    struct pollfd p = {.fd = w->ended, .events = POLLIN};
    unsigned rounds = 0;

    for (int ms = FIRST_MS; poll(&p, 1, ms) == 0; ms = EVERY_MS) {
        g_autoptr(GError) why = NULL;

        rounds = may_continue(w->agent, &why) ? 0 : rounds + 1;
        if (rounds > 1)
            _exit((int) qm__agent_failed(w->agent, why));
    }
    return NULL;
}

bool
qm__start_watched(qm_agent *a, bool (*start)(qm_engine *, GError **),
                  GError **error)
{
    g_auto(qm_fd) ended = qm__is_later() ? -1 : qm__event_new();
    watch w = {a, ended};
    GThread *thread =
        ended < 0 ? NULL : qm__thread_new("qm-start", keep_watch, &w, NULL);
    bool ok = start(a->engine, error);

    if (thread != NULL) {
        qm__event_set(ended);
        g_thread_join(thread);
    }
    return ok;
}
