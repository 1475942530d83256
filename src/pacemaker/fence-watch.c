/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Has each fencing judged when it happens (cluster-noted.c).  Only now is it
 * known whether it may have been a wait for the watchdog: a wait needs the
 * property while the fencing is in progress, and takes at least that long.
 *
 * Runs on its own thread, which waits for the fencer.  The fencer's source has
 * a higher priority than the tick, so a tick shows that nothing had begun.
 *
 * stonith_dispatch() would do without a main loop, but it spins for ever if the
 * fencer dies.
 */
#include "config.h"
#include <crm/crm.h>
#include <crm/stonith-ng.h>
#include "base/log.h"
#include "base/timeouts.h"
#include "cluster-noted.h"
#include "fence-watch.h"

#define FENCED     "st_notify_fence"      /* T_STONITH_NOTIFY_FENCE */
#define CHANGED    "st_notify_history"    /* T_STONITH_NOTIFY_HISTORY */
#define LOST       "st_notify_disconnect" /* T_STONITH_NOTIFY_DISCONNECT */
#define AGAIN      (2 * QM_S)             /* while there is no fencer */
#define CALL_LIMIT (5 * QM_S)
#define POLL       (100 * QM_MS)
#define STATUS_LAG (2 * QM_S) /* until the CIB shows a fencing */

/* All of it belongs to the thread. */
static GMainLoop *loop;
static bool busy;       /* a fencing may be in progress */
static int64_t idle_at; /* none was then; 0: not since it has connected */
static unsigned
    wait_s; /* the shortest one that was configured since; 0: none */

static bool
update(qm_watch *w, GError **error)
{
    busy = true;
    w->wait_s = wait_s;
    if (!qm__notes_update(w, qm__deadline_in(CALL_LIMIT), error)) {
        idle_at = 0;
        return false;
    }
    busy = w->pending;
    wait_s = w->wait_s;
    return true;
}

static gboolean
look(gpointer unused)
{
    g_autoptr(GError) why = NULL;

    if (!update(&(qm_watch){0}, &why))
        qm__info("cannot record the nodes' states: %s", why->message);
    return G_SOURCE_REMOVE;
}

static gboolean
tick(gpointer unused)
{
    if (!busy) {
        idle_at = qm__now();
        wait_s = 0;
    }
    return G_SOURCE_CONTINUE;
}

static void
on_changed(stonith_t *fencer, stonith_event_t *event)
{
    (void) look(NULL);
}

static void
on_fenced(stonith_t *fencer, stonith_event_t *event)
{
    int64_t until = qm__deadline_in(STATUS_LAG);
    g_autoptr(GError) why = NULL;
    qm_watch w = {.fenced = event->target,
                  .confirmed = qm__same(event->executioner, QM_CONFIRMED_BY),
                  .took_us = idle_at != 0 ? qm__now() - idle_at + 1 : 0};

    if (event->result != pcmk_ok || w.fenced == NULL ||
        (!qm__same(event->action, "off") && !qm__same(event->action, "reboot")))
        return;
    if (!update(&w, &why))
        qm__warning("%s was fenced, but that could not be recorded: %s",
                    w.fenced, why->message);
    while (qm__notes_load(w.fenced).now.notified && qm__poll_again(POLL, until))
        (void) look(NULL);
}

static void
on_lost(stonith_t *fencer, stonith_event_t *event)
{
    qm__notes_unwatch(qm__deadline_in(QM_S));
    g_main_loop_quit(loop);
}

static bool
subscribe(stonith_t *fencer)
{
    const stonith_api_operations_t *api = fencer->cmds;

    idle_at = 0;
    return api->register_notification(fencer, LOST, on_lost) == pcmk_ok &&
           api->register_notification(fencer, CHANGED, on_changed) == pcmk_ok &&
           api->register_notification(fencer, FENCED, on_fenced) == pcmk_ok;
}

static gpointer
watch(gpointer unused)
{
    loop = g_main_loop_new(NULL, FALSE);
    (void) g_timeout_add_seconds_full(G_PRIORITY_LOW, 1, tick, NULL, NULL);
    for (;;) {
        stonith_t *fencer = stonith_api_new();

        if (fencer != NULL &&
            fencer->cmds->connect(fencer, "quickmigd", NULL) == pcmk_ok) {
            if (subscribe(fencer)) {
                (void) look(NULL);
                g_main_loop_run(loop);
            }
            (void) fencer->cmds->disconnect(fencer); /* freed next */
        }
        stonith_api_delete(fencer);
        g_usleep((gulong) AGAIN);
    }
    return NULL;
}

void
qm__fencing_watch(void)
{
    g_autoptr(GError) why = NULL;
    GThread *thread = g_thread_try_new("qm-fencing", watch, NULL, &why);

    if (thread == NULL)
        qm__warning("cannot record fencing events: %s", why->message);
    else
        g_thread_unref(thread); /* it ends with the process */
}

void
qm__fencing_look(void)
{
    (void) g_idle_add(look, NULL);
}
