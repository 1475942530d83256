/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Records fencings as they happen: Pacemaker's history may be cleared before
 * the fenced node's VMs are started (cluster-noted.c), and it ends with the
 * last node.
 *
 * Runs on its own thread, which waits for the fencer.  A missed event is in the
 * history or stays unknown; nothing else depends on it.  The fencer's source
 * has the higher priority, so a fencing is recorded before the boot ids are
 * read again, and applies to the previous boot.
 *
 * stonith_dispatch() would do without a main loop, but it spins for ever if the
 * fencer dies.
 */
#include "config.h"
#include <crm/crm.h>
#include <crm/stonith-ng.h>
#include "base/log.h"
#include "base/timeouts.h"
#include "cluster.h"
#include "fence-watch.h"

#define FENCED     "st_notify_fence"      /* T_STONITH_NOTIFY_FENCE */
#define LOST       "st_notify_disconnect" /* T_STONITH_NOTIFY_DISCONNECT */
#define AGAIN      (2 * QM_S)             /* while there is no fencer */
#define CALL_LIMIT (5 * QM_S)

static GMainLoop *loop; /* the thread's */

static GHashTable *notified; /* node to the time of its last fencing */
G_LOCK_DEFINE_STATIC(notified);

static void
remember(const char *node)
{
    int64_t now = g_get_real_time();

    G_LOCK(notified);
    g_hash_table_insert(notified, g_strdup(node), g_memdup2(&now, sizeof now));
    G_UNLOCK(notified);
}

int64_t
qm__fencing_take_notified(const char *node)
{
    const int64_t *found;
    int64_t time_us;

    G_LOCK(notified);
    found = g_hash_table_lookup(notified, node);
    time_us = found != NULL ? *found : 0;
    g_hash_table_remove(notified, node);
    G_UNLOCK(notified);
    return time_us;
}

static void
on_fenced(stonith_t *fencer, stonith_event_t *event)
{
    const char *node = event->target;
    g_autoptr(GError) why = NULL;

    if (event->result != pcmk_ok || node == NULL ||
        (g_strcmp0(event->action, "off") != 0 &&
         g_strcmp0(event->action, "reboot") != 0))
        return;
    remember(node);
    if (qm__cluster_note_fencing(node, qm__deadline_in(CALL_LIMIT), &why))
        qm__notice("%s was fenced: recorded", node);
    else
        qm__warning("%s was fenced, but that could not be recorded: %s", node,
                    why->message);
}

static void
on_lost(stonith_t *fencer, stonith_event_t *event)
{
    g_main_loop_quit(loop);
}

static gboolean
look(gpointer unused)
{
    g_autoptr(GError) why = NULL;

    if (!qm__cluster_note_boots(qm__deadline_in(CALL_LIMIT), &why))
        qm__info("cannot record the nodes' boot IDs: %s", why->message);
    return G_SOURCE_REMOVE;
}

static bool
subscribe(stonith_t *fencer)
{
    return fencer->cmds->register_notification(fencer, LOST, on_lost) ==
               pcmk_ok &&
           fencer->cmds->register_notification(fencer, FENCED, on_fenced) ==
               pcmk_ok;
}

static gpointer
watch(gpointer unused)
{
    loop = g_main_loop_new(NULL, FALSE);
    for (;;) {
        stonith_t *fencer = stonith_api_new();

        if (fencer != NULL &&
            fencer->cmds->connect(fencer, "quickmigd", NULL) == pcmk_ok) {
            if (subscribe(fencer)) {
                qm__fencing_look();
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
    notified = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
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
