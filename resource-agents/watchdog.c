/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * An action that hangs in a call to libvirt or the storage cannot give way to a
 * failover by itself.  A second thread then ends the agent.  That is as safe as
 * the kill at Pacemaker's timeout.  It uses engines of its own.
 */
#include "config.h"
#include <poll.h>
#include <unistd.h>
#include "agent.h"
#include "base/bounded.h"
#include "base/fd.h"
#include "engine/give-way.h"
#include "launch.h"

#define FIRST_MS 4000
#define EVERY_MS 1000
#define GRACE    (5 * QM_S) /* for the action to give way by itself */
#define LAST_MS  16000      /* so libvirt has 4 s to answer */

struct qm_watchdog {
    const qm_agent *agent;
    qm_hung_rule may_end;
    int ended; /* an eventfd */
    GThread *thread;
};

static qm_engine *
new_engine(const qm_agent *a, int64_t began, int64_t timeout_ms)
{
    return qm__engine_new(&(qm_engine_setup){.params = &a->params,
                                             .action = a->action->name,
                                             .resource = a->resource,
                                             .began = began,
                                             .timeout_ms = timeout_ms,
                                             .scheduled = true});
}

static bool
still_runs(const qm_watchdog *w, int after_ms)
{
    struct pollfd p = {.fd = w->ended, .events = POLLIN};

    return poll(&p, 1, after_ms) == 0;
}

static void
try_to_end(const qm_watchdog *w, GError **why)
{
    g_autoptr(qm_engine) e = new_engine(w->agent, qm__now(), LAST_MS);
    int code;

    if (!still_runs(w, 0) || !w->may_end(e, why) || !still_runs(w, 0))
        return;
    code = (int) qm__agent_failed(w->agent, *why);
    qm__launch_report(code);
    _exit(code);
}

static gpointer
keep_watch(gpointer data)
{
    const qm_watchdog *w = data;
    g_autoptr(qm_engine) e =
        new_engine(w->agent, w->agent->began, w->agent->timeout_ms);
    int64_t due = INT64_MAX;

    for (int ms = FIRST_MS; still_runs(w, ms); ms = EVERY_MS) {
        g_autoptr(GError) why = NULL;

        if (qm__watchdog_no_failover(e, &why)) {
            due = INT64_MAX;
        } else if (qm__passed(due)) {
            try_to_end(w, &why);
            due = INT64_MAX;
        } else {
            due = MIN(due, qm__deadline_in(GRACE));
        }
    }
    return NULL;
}

qm_watchdog *
qm__watchdog_start(const qm_agent *a, qm_hung_rule may_end)
{
    qm_watchdog *w;

    if (may_end == NULL || qm__is_later())
        return NULL;
    w = g_new0(qm_watchdog, 1);
    *w =
        (qm_watchdog){.agent = a, .may_end = may_end, .ended = qm__event_new()};
    if (w->ended >= 0)
        w->thread = qm__thread_new("qm-watchdog", keep_watch, w, NULL);
    return w;
}

void
qm__watchdog_stop(qm_watchdog *w)
{
    if (w == NULL)
        return;
    if (w->thread != NULL) {
        qm__event_set(w->ended);
        g_thread_join(w->thread);
    }
    if (w->ended >= 0)
        (void) close(w->ended);
    g_free(w);
}
