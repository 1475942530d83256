/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Planned changes of nodes: standby, leaving and joining.  Each is recorded
 * when the node's state differs from its last event, so a new first reporter
 * repeats none.  Failures and returns are problems, with events of their own.
 */
#include "config.h"
#include "inspection.h"

#define ROUND "membership" /* a key of qm_inspection.since */

/* The node's last event of either topic; NULL: none. */
static const qm_ev *
last_event(const qm_inspection *in, const char *node, qm_topic a, qm_topic b)
{
    for (guint i = in->log->len; i-- > 0;) {
        const qm_ev *ev = in->log->pdata[i];

        if ((ev->topic == a || ev->topic == b) && qm__same(ev->subject, node))
            return ev;
    }
    return NULL;
}

/* It follows the @last one, whatever the clocks say.  If it cannot be written,
 * the next round does that. */
static void
record(qm_ev_type type, const char *node, const qm_ev *last)
{
    int64_t time_us = MAX(g_get_real_time(), last ? last->time_us + 1 : 0);
    g_autoptr(qm_ev) ev = qm__ev_new(time_us, type, node, NULL, NULL);

    (void) qm__ev_log_add(ev, NULL);
}

/* Returns whether the last round has seen it. */
static bool
see(qm_inspection *in, const char *key, bool now)
{
    if (now)
        g_hash_table_insert(in->since, g_strdup(key), NULL);
    return in->before != NULL && g_hash_table_contains(in->before, key);
}

static void
inspect_standby(const qm_inspection *in, const qm_status_node *n)
{
    const qm_ev *last =
        last_event(in, n->name, QM_TOPIC_STANDBY, QM_TOPIC_STANDBY);

    if (n->standby != (last != NULL && last->type == QM_EV_NODE_STANDBY))
        record(n->standby ? QM_EV_NODE_STANDBY : QM_EV_NODE_UNSTANDBY, n->name,
               last);
}

/* For a node without events, only a change that this reporter has seen counts.
 */
static void
inspect_presence(qm_inspection *in, const qm_status_node *n, bool first_round)
{
    const qm_ev *last =
        last_event(in, n->name, QM_TOPIC_NODE, QM_TOPIC_MEMBERSHIP);
    g_autofree char *key = g_strconcat(ROUND " ", n->name, NULL);
    bool online = n->online && !n->pending;
    bool was_online = see(in, key, online);

    if (n->unclean || (last != NULL && last->level >= QM_LEVEL_WARNING))
        return;
    if (last != NULL)
        was_online = last->type == QM_EV_NODE_JOINED ||
                     last->type == QM_EV_NODE_RETURNED;
    else if (first_round)
        was_online = online || g_hash_table_contains(in->left, n->name);
    if (online != was_online)
        record(online ? QM_EV_NODE_JOINED : QM_EV_NODE_LEFT, n->name, last);
    if (n->pending || (online && n->shutdown))
        qm__inspect_again_in(in, 0);
}

void
qm__inspect_membership(qm_inspection *in, const qm_status *status)
{
    bool first_round = !see(in, ROUND, true);

    QM_EACH (n, status->hosts) {
        /* A round may see both.  Standby begins before a node leaves, and ends
         * after it has joined. */
        if (n->standby)
            inspect_standby(in, n);
        inspect_presence(in, n, first_round);
        if (!n->standby)
            inspect_standby(in, n);
    }
}
