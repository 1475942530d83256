/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Records fencings as they happen: Pacemaker's history may be cleared before
 * the fenced node's VMs are started (cluster-noted.c).
 *
 * Runs on its own thread, which waits for the fencer.  A missed event is in the
 * history or stays unknown; nothing else depends on it.  A fencing is recorded
 * before the boot ids are polled again, so it applies to the previous boot.
 */
#include "config.h"
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>
#include <crm/crm.h>
#include <crm/stonith-ng.h>
#include "base/fd.h"
#include "base/log.h"
#include "base/timeouts.h"
#include "cluster.h"
#include "fence-watch.h"

#define FENCED     "st_notify_fence" /* T_STONITH_NOTIFY_FENCE */
#define LOOK_MS    30000             /* between polls of the boot ids */
#define AGAIN      (2 * QM_S)        /* while there is no fencer */
#define CALL_LIMIT (5 * QM_S)

static GQueue fenced; /* names of nodes that are still to be recorded */

static void
on_fenced(stonith_t *fencer, stonith_event_t *event)
{
    if (event->result == pcmk_ok && event->target != NULL &&
        (g_strcmp0(event->action, "off") == 0 ||
         g_strcmp0(event->action, "reboot") == 0))
        g_queue_push_tail(&fenced, g_strdup(event->target));
}

/* stonith_dispatch() spins for ever on a closed connection.  So it never gets
 * one, and nothing slow runs inside it. */
static bool
dispatch(stonith_t *fencer, int events)
{
    bool connected = events == POLLIN && stonith_dispatch(fencer);

    while (!g_queue_is_empty(&fenced)) {
        g_autofree char *node = g_queue_pop_head(&fenced);
        g_autoptr(GError) why = NULL;

        if (qm__cluster_note_fencing(node, qm__deadline_in(CALL_LIMIT), &why))
            qm__notice("%s was fenced: recorded", node);
        else
            qm__warning("%s was fenced, but that could not be recorded: %s",
                        node, why->message);
    }
    return connected;
}

static void
look(void)
{
    g_autoptr(GError) why = NULL;

    if (!qm__cluster_note_boots(qm__deadline_in(CALL_LIMIT), &why))
        qm__info("cannot record the nodes' boot IDs: %s", why->message);
}

/* Until the fencer is gone. */
static void
listen_to(stonith_t *fencer, int fd, int wake)
{
    struct pollfd p[] = {{.fd = fd, .events = POLLIN | POLLRDHUP},
                         {.fd = wake, .events = POLLIN}};
    uint64_t times;
    int n;

    look();
    do {
        n = poll(p, G_N_ELEMENTS(p), LOOK_MS);
        if (n < 0 && errno != EINTR)
            return;
        if (n > 0 && p[0].revents != 0 && !dispatch(fencer, p[0].revents))
            return;
        if (n > 0 && p[1].revents != 0)
            (void) !read(wake, &times, sizeof times); /* only that it was */
        if (n == 0 || (n > 0 && p[1].revents != 0))
            look();
    } while (true);
}

static gpointer
watch(gpointer data)
{
    int wake = GPOINTER_TO_INT(data), fd;

    for (;;) {
        stonith_t *fencer = stonith_api_new();

        if (fencer != NULL &&
            fencer->cmds->connect(fencer, "quickmigd", &fd) == pcmk_ok) {
            if (fencer->cmds->register_notification(fencer, FENCED,
                                                    on_fenced) == pcmk_ok)
                listen_to(fencer, fd, wake);
            (void) fencer->cmds->disconnect(fencer); /* freed next */
        }
        stonith_api_delete(fencer);
        g_usleep((gulong) AGAIN);
    }
    return NULL;
}

int
qm__fencing_watch(void)
{
    int wake = qm__event_new();
    GThread *thread = wake < 0 ? NULL
                               : g_thread_try_new("qm-fencing", watch,
                                                  GINT_TO_POINTER(wake), NULL);

    if (thread == NULL)
        qm__warning("cannot record fencing events: %s", g_strerror(errno));
    else
        g_thread_unref(thread); /* it ends with the daemon */
    return wake;
}

void
qm__fencing_look(int wake)
{
    if (wake >= 0)
        qm__event_set(wake);
}
