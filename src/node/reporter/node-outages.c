/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Each node dates a fencing by its own clock, so times cannot tell whether two
 * reporters mean the same one.  The events therefore name the boot that was
 * ended, or the one in which the node has returned.  Times decide only about a
 * fencing that no reporter saw.
 */
#include "config.h"
#include "node-outages.h"
#include "pacemaker/cluster.h"
#include "pacemaker/fence-devices.h"
#include "pacemaker/fence-watch.h"

#define BOOT_PUBLISHED (20 * QM_S) /* after a node has joined, if ever */

/* The node's last fencing or return; NULL: none. */
static const qm_ev *
last_change(const qm_inspection *in, const char *node)
{
    for (guint i = in->log->len; i-- > 0;) {
        const qm_ev *ev = in->log->pdata[i];

        if ((ev->type == QM_EV_NODE_FENCED ||
             ev->type == QM_EV_NODE_RETURNED) &&
            qm__same(ev->subject, node))
            return ev;
    }
    return NULL;
}

static bool
has_returned_in(const qm_ev *last, const char *boot)
{
    return last != NULL && last->type == QM_EV_NODE_RETURNED && boot != NULL &&
           qm__same_boot(last->boot, boot);
}

/* False also if it has failed again before its return could be recorded. */
static bool
is_outage_recorded(const qm_ev *last, bool online)
{
    g_autofree char *boot = NULL;

    if (last == NULL || last->type != QM_EV_NODE_FENCED)
        return false;
    if (online || *last->boot == '\0')
        return true;
    boot = qm__noted_boot(last->subject);
    return boot == NULL || qm__same(last->boot, boot);
}

/* Fencings from before the log began are no news. */
static bool
is_later_than_log(const qm_inspection *in, const char *node, int64_t fenced_us)
{
    int64_t lately = MAX(in->began_us - QM_LEFT_LATELY,
                         g_get_real_time() - 2 * QM_ALL_FENCINGS);

    QM_EACH_IN (const qm_ev, ev, in->log)
        if (ev->type == QM_EV_NODE_FENCED && qm__same(ev->subject, node) &&
            ev->time_us + QM_CLOCK_TOLERANCE >= fenced_us)
            return false;
    return fenced_us > MIN(lately, qm__ev_log_complete_since(in->log));
}

/* A node that has shut down still has its earlier fencing in the history. */
static bool
has_ended_last_boot(const qm_ev *last, int64_t left, int64_t fenced_us)
{
    return last == NULL || last->type != QM_EV_NODE_RETURNED ||
           *last->boot == '\0' || qm__noted_ends(last->boot, fenced_us) ||
           (left != 0 && fenced_us + QM_LEFT_LATELY >= left);
}

/* Pacemaker's history ends with the last node, but the note survives that. */
static int64_t
noted_fencing(const char *node)
{
    uint8_t boot[QM_UUID_LEN];
    int64_t fenced_us;

    qm__noted_fencing(node, &fenced_us, boot);
    return fenced_us;
}

/* Does the log have the fencing in this node's note, and a return after it? */
static bool
is_note_recorded(const qm_inspection *in, const char *node)
{
    g_autofree char *ended = qm__noted_fenced_boot(node);
    const qm_ev *last = last_change(in, node);

    if (ended == NULL || last == NULL || last->type != QM_EV_NODE_RETURNED ||
        *last->boot == '\0')
        return false;
    QM_EACH_IN (const qm_ev, ev, in->log)
        if (ev->type == QM_EV_NODE_FENCED && qm__same(ev->subject, node) &&
            qm__same(ev->boot, ended))
            return true;
    return false;
}

/* The last date in the note or in @history that may be news; 0: none. */
static int64_t
last_fencing(const qm_inspection *in, const char *node,
             const qm_fencings *history)
{
    int64_t noted_us = noted_fencing(node);

    if (!is_note_recorded(in, node))
        return MAX(noted_us, history->last_us);
    if (history->last_us != noted_us)
        return history->last_us;
    return history->past_us != noted_us ? history->past_us : 0;
}

int64_t
qm__node_new_fencing(const qm_inspection *in, const qm_cib *cib,
                     const qm_status_node *n, int64_t left, int64_t deadline)
{
    const qm_ev *last = last_change(in, n->name);
    qm_fencings history = {0};
    int64_t heard, fenced_us;

    if (n->online &&
        has_returned_in(last,
                        qm__cib_transient(cib, n->name, QM_ATTRIBUTE_BOOT)))
        return 0;
    heard = qm__fencing_take_notified(n->name);
    if (is_outage_recorded(last, n->online))
        return 0;
    (void) qm__fencing_history(n->name, deadline, &history,
                               NULL); /* or in the next round */
    fenced_us = last_fencing(in, n->name, &history);
    if (is_later_than_log(in, n->name, fenced_us) &&
        has_ended_last_boot(last, left, fenced_us))
        return fenced_us;
    return left != 0 && heard + QM_CLOCK_TOLERANCE >= left ? heard : 0;
}

int64_t
qm__node_new_note(const qm_inspection *in, const qm_cib *cib, const char *node)
{
    const char *boot = qm__cib_transient(cib, node, QM_ATTRIBUTE_BOOT);
    const qm_ev *last = last_change(in, node);
    int64_t fenced_us = last_fencing(in, node, &(qm_fencings){0});

    if (has_returned_in(last, boot) || is_outage_recorded(last, boot != NULL))
        return 0;
    return is_later_than_log(in, node, fenced_us) ? fenced_us : 0;
}

/* Fencings and returns keep their order in the log, whatever the clocks say. */
static void
record_change(qm_inspection *in, int64_t time_us, qm_ev_type type,
              const char *node, const char *boot)
{
    const qm_ev *last = last_change(in, node);

    if (last != NULL)
        time_us = MAX(time_us, last->time_us + 1);
    qm__problem_add(
        in, qm__ev_new_of_boot(qm__problem_time(in, time_us, type, node), type,
                               node, boot));
}

void
qm__node_record_fencing(qm_inspection *in, const char *node, int64_t time_us)
{
    g_autofree char *boot = qm__noted_boot(node);

    record_change(in, time_us, QM_EV_NODE_FENCED, node, boot);
}

void
qm__node_record_return(qm_inspection *in, const qm_cib *cib, const char *node)
{
    const char *boot = qm__cib_transient(cib, node, QM_ATTRIBUTE_BOOT);
    int64_t since;

    if (qm__problem_find(in, QM_EV_NODE_RETURNED, node) == NULL)
        return;
    if (qm__problem_has_lasted(in, boot != NULL ? 0 : BOOT_PUBLISHED,
                               QM_EV_NODE_RETURNED, node, &since))
        record_change(in, since, QM_EV_NODE_RETURNED, node, boot);
    else
        qm__inspect_again_in(in, 0);
}
