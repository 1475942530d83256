/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Starts one batch of rehearsals at a time; requested ones come first.
 *
 * Anybody who may talk to corosync can send a request, so it only names a
 * resource, whose parameters the rehearsal reads from the CIB.  The result is a
 * node attribute, which such a sender cannot forge.
 */
#include "config.h"
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>
#include <glib-unix.h>
#include <glib/gstdio.h>
#include "base/log.h"
#include "engine/rehearsal/rehearse.h"
#include "node.h"
#include "rehearsals.h"
#include "node/reconcile/attributes.h"

#define GATHER_MS    100 /* for the other requests of one command */
#define REQUESTS_MAX 1000
#define END_AT_MOST  QM_S /* a stop waits for it */

static struct {
    GPtrArray *waiting;  /* resources */
    GHashTable *queued;  /* "QUESTION RESOURCE" of those */
    GHashTable *running; /* the same of the batch */
    guint gather;        /* a timer */
} now;

static void start(const char *variable, const char *list);

/* What was listed as due meanwhile may have been in the batch. */
static void
on_end(int code, void *sweeping)
{
    g_autofree char *due = qm__rehearsal_path("due");

    g_hash_table_remove_all(now.running);
    (void) g_unlink(due);
    if (code != 0 && sweeping == NULL)
        start(QM_REHEARSE_DUE, "");
    else
        qm__rehearsals_poll();
}

/* An empty @list only sweeps. */
static void
start(const char *variable, const char *list)
{
    const char *const settings[] = {variable, list, NULL};
    const qm_role_order order = {.settings = settings,
                                 .ended = on_end,
                                 .opaque = *list == '\0' ? &now : NULL};

    if (qm__role_spawn(QM_ROLE_REHEARSALS, &order) == 0)
        g_hash_table_remove_all(now.running);
}

void
qm__rehearsals_poll(void)
{
    g_autofree char *due = qm__rehearsal_path("due"), *list = NULL;
    GHashTable *empty = now.running;

    if (qm__role_count(QM_ROLE_REHEARSALS) > 0 || now.gather != 0)
        return;
    if (now.waiting->len > 0) {
        g_ptr_array_add(now.waiting, NULL);
        list = g_strjoinv(" ", (char **) now.waiting->pdata);
        g_ptr_array_set_size(now.waiting, 0);
        now.running = now.queued;
        now.queued = empty;
        start(QM_REHEARSE_REQUESTED, list);
    } else if (g_file_get_contents(due, &list, NULL, NULL)) {
        start(QM_REHEARSE_DUE, g_strstrip(list));
    }
}

static gboolean
on_gathered(gpointer data)
{
    now.gather = 0;
    qm__rehearsals_poll();
    return G_SOURCE_REMOVE;
}

void
qm__rehearsals_begin(void)
{
    g_autofree char *started = qm__rehearsal_path("started");

    now.waiting = g_ptr_array_new_with_free_func(g_free);
    now.queued = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    now.running = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    (void) g_file_set_contents(started, "", 0, NULL); /* else no quiet time */
    start(QM_REHEARSE_DUE, "");
}

/* Requests are repeated, in case this daemon has restarted. */
static bool
enqueue(uint64_t question, const char *resource)
{
    g_autofree char *key =
        g_strdup_printf("%" PRIu64 " %s", question, resource);

    if (g_hash_table_contains(now.queued, key) ||
        g_hash_table_contains(now.running, key))
        return true;
    if (g_hash_table_size(now.queued) >= REQUESTS_MAX)
        return false;
    g_hash_table_add(now.queued, g_steal_pointer(&key));
    if (!qm__ids_contain(now.waiting, resource))
        g_ptr_array_add(now.waiting, g_strdup(resource));
    qm__role_close_lifeline(
        QM_ROLE_REHEARSALS); /* a batch of due ones yields */
    if (now.gather == 0)
        now.gather = g_timeout_add(GATHER_MS, on_gathered, NULL);
    return true;
}

void
qm__rehearsals_handle(qm_peer *peer, uint32_t self, const qm_message *m)
{
    const char *resource = m->job.resource;
    qm_message accepted = {.kind = QM_MESSAGE_VERIFIES, .job = m->job};

    if (m->kind != QM_MESSAGE_VERIFY || m->job.target != self ||
        resource[0] == '\0' || strpbrk(resource, "/ ") != NULL ||
        !enqueue(m->time.question, resource))
        return;
    accepted.time = (qm_time){m->time.question, (uint64_t) g_get_real_time()};
    qm__peer_send(peer, &accepted);
}

void
qm__rehearsals_end(void)
{
    if (qm__role_count(QM_ROLE_REHEARSALS) > 0) /* it has just been killed */
        (void) qm__rehearsal_sweep(NULL, qm__deadline_in(END_AT_MOST), NULL);
    qm__attribute_withdraw(QM_TOLD_REHEARSALS, qm__deadline_in(END_AT_MOST));
}
