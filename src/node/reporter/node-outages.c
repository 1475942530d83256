/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The fencings are those that this node has judged (pacemaker/verdict.c).  Each
 * node dates them by its own clock, so the events name the boot that was ended,
 * or the one in which the node has returned.
 */
#include "config.h"
#include "node-outages.h"
#include "pacemaker/cluster.h"
#include "pacemaker/cluster-noted.h"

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
is_logged(const qm_inspection *in, const char *node, const char *boot)
{
    QM_EACH_IN (const qm_ev, ev, in->log)
        if (ev->type == QM_EV_NODE_FENCED && qm__same(ev->subject, node) &&
            qm__same_boot(ev->boot, boot))
            return true;
    return false;
}

/* The log is trimmed, and the notes are not. */
static bool
has_expired(const qm_inspection *in, const qm_verdict *v)
{
    return v->time_us <= MIN(in->began_us - QM_LEFT_LATELY,
                             qm__ev_log_complete_since(in->log));
}

/* @down: the node has not been back since.  @boot: its present one, or NULL. */
static bool
is_news(const qm_inspection *in, const char *node, const qm_verdict *v,
        bool down, const char *boot)
{
    const qm_ev *last = last_change(in, node);
    bool other_boot =
        v->witnessed && *v->boot != '\0' && !is_logged(in, node, v->boot);

    if (v->fate < QM_FATE_UNPROVEN || has_expired(in, v))
        return false;
    if (last == NULL)
        return down || v->witnessed;
    /* It may have failed again before its return could be recorded. */
    if (last->type == QM_EV_NODE_FENCED)
        return other_boot && *last->boot != '\0';
    if (down)
        return qm__same_boot(last->boot, v->boot) ||
               !is_logged(in, node, v->boot);
    return other_boot && boot != NULL && !qm__same_boot(last->boot, boot);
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

int64_t
qm__node_record_fencing(qm_inspection *in, const qm_cib *cib, const char *node,
                        int64_t delay)
{
    const char *boot = qm__cib_transient(cib, node, QM_ATTRIBUTE_BOOT);
    const qm_node_notes n = qm__notes_load(node);
    const qm_verdict *v = is_news(in, node, &n.now, true, NULL) ? &n.now
                          : is_news(in, node, &n.before, false, boot)
                              ? &n.before
                              : NULL;
    int64_t since;

    if (v == NULL ||
        (delay > 0 &&
         !qm__problem_has_lasted(in, delay, QM_EV_NODE_FENCED, node, &since)))
        return 0;
    record_change(in, v->time_us, QM_EV_NODE_FENCED, node, v->boot);
    return v->time_us;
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
