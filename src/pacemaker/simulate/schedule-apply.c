/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Records the result of a transition in a copy of the CIB, so that the next
 * change can be simulated.  crm_simulate --simulate does the same, but copies
 * the CIB for each action: draining a node among 200 VMs takes it over 10 s.
 * functional/planner compares the two.
 */
#include "config.h"
#include <string.h>
#include "pacemaker/edit/elements.h"
#include "schedule.h"

#define CALL_ID 1000000000 /* later than any real call */

enum { RC_OK = 0, RC_NOT_RUNNING = 7, RC_PROMOTED = 8 };

static xmlNode *
state_of(xmlNode *cib, const char *node)
{
    return qm__edit_child(qm__walk_child(cib, "status"), "node_state", "uname",
                          node);
}

static xmlNode *
history_of(xmlNode *cib, const qm_primitive *p, const char *node)
{
    xmlNode *state = state_of(cib, node), *list, *history;
    g_auto(GStrv) agent = g_strsplit(p->agent, ":", 3);
    guint parts = g_strv_length(agent);
    bool ocf = parts == 3 && strcmp(agent[0], "ocf") == 0;

    if (state == NULL) /* a guest node that was never started */
        state = qm__edit_add(qm__edit_ensure(cib, "status", NULL), "node_state",
                             "id", node, "uname", node, "remote_node", "true",
                             NULL);
    list = qm__edit_ensure(qm__edit_ensure(state, "lrm", NULL), "lrm_resources",
                           NULL);
    history = qm__edit_ensure(list, "lrm_resource", p->id);
    if (parts >= 2)
        qm__edit_set(history, "class", agent[0], "type",
                     ocf ? agent[2] : strchr(p->agent, ':') + 1, NULL);
    if (ocf)
        qm__edit_set(history, "provider", agent[1], NULL);
    return history;
}

static void
add_op(xmlNode *history, const char *resource, const char *node, int number,
       const char *operation, int rc)
{
    g_autofree char *id = g_strconcat(resource, "_", operation, "_0", NULL);
    g_autofree char *call = g_strdup_printf("%d", CALL_ID + number);
    g_autofree char *code = g_strdup_printf("%d", rc);
    g_autofree char *key = g_strdup_printf(
        "0:0:%d:00000000-0000-0000-0000-000000000000", rc); /* as expected */
    g_autofree char *now = g_strdup_printf("%" G_GINT64_FORMAT,
                                           g_get_real_time() / G_USEC_PER_SEC);

    (void) qm__edit_add(history, "lrm_rsc_op", "id", id, "operation", operation,
                        "on_node", node, "call-id", call, "transition-key", key,
                        "rc-code", code, "op-status", "0", "interval", "0",
                        "last-rc-change", now, NULL);
}

/* The scheduler restarts a resource whose history lacks the digest of its
 * parameters, which only Pacemaker can compute.  It skips that check if the
 * last start precedes the last stop.  So the history becomes start, stop, and a
 * probe that finds the new state.  Failures stay: they can ban the node. */
static void
record(xmlNode *cib, const qm_primitive *p, const char *node, int rc)
{
    xmlNode *history = history_of(cib, p, node), *next;

    for (xmlNode *op = history->children; op != NULL; op = next) {
        g_autofree char *id =
            qm__walk_is(op, "lrm_rsc_op") ? qm__walk_get(op, "id") : NULL;

        next = op->next;
        if (id == NULL || !g_str_has_suffix(id, QM_FAILURE_SUFFIX))
            qm__walk_drop(op);
    }
    add_op(history, p->id, node, 1, "start", RC_OK);
    add_op(history, p->id, node, 2, "stop", RC_OK);
    add_op(history, p->id, node, 3, "monitor", rc);
}

/* Of the actions on nodes, only the fencing of a host changes the placement. */
static void
fence(const qm_schedule *t, xmlNode *cib, const char *node)
{
    const qm_status_node *seen = qm__status_host(t->status, node);
    xmlNode *state = state_of(cib, node);

    if (seen == NULL || state == NULL || !seen->unclean)
        return;
    qm__edit_set(state, "in_ccm", "false", "crmd", "offline", "join", "down",
                 "expected", "down", NULL);
    while (state->children != NULL)
        qm__walk_drop(state->children);
}

static const qm_primitive *
changed_by(const qm_schedule *t, const qm_effect *e)
{
    return e->kind != QM_EFFECT_OTHER
               ? g_hash_table_lookup(t->by_id, e->resource)
               : NULL;
}

void
qm__schedule_apply(const qm_schedule *t, qm_draft *d)
{
    xmlNode *cib = qm__draft_root(d);

    /* Stops come first: one clone instance may take another one's node. */
    QM_EACH_IN (const qm_effect, e, t->effects) {
        const qm_primitive *p = changed_by(t, e);

        if (p != NULL && p->clone && e->node != NULL)
            record(cib, p, e->node, RC_NOT_RUNNING);
        for (guint n = 0; p != NULL && !p->clone && n < p->running->len; n++)
            record(cib, p, p->running->pdata[n], RC_NOT_RUNNING);
    }
    QM_EACH_IN (const qm_effect, e, t->effects) {
        const qm_primitive *p = changed_by(t, e);
        const char *node = e->to != NULL ? e->to : e->node;

        if (p != NULL && node != NULL && e->kind != QM_EFFECT_STOP)
            record(cib, p, node, e->promoted ? RC_PROMOTED : RC_OK);
    }
    QM_EACH_IN (const qm_effect, e, t->effects)
        if (e->resource == NULL)
            fence(t, cib, e->node);
}
