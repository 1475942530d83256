/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/timeouts.h"
#include "ops/diagnose/blocker.h"
#include "failover-status.h"
#include "pacemaker/quorum.h"

#define CANNOT "cannot fail over: "

const char *
qm__failover_state_name(qm_failover_state state)
{
    static const char *const names[] = {"unverified", "ready", "failed",
                                        "excluded"};

    return names[state];
}

static const qm_failover_node *
node_at(const qm_failover_status *status, guint i)
{
    return &g_array_index(status->nodes, qm_failover_node, i);
}

unsigned
qm__failover_count(const qm_failover_status *status, qm_failover_state state)
{
    unsigned n = 0;

    for (guint i = 0; i < status->nodes->len; i++)
        n += node_at(status, i)->state == state;
    return n;
}

/* --- each node ----------------------------------------------------------- */

static void
clear_node(gpointer data)
{
    qm_failover_node *n = data;

    g_free(n->node);
    g_free(n->reason);
    g_free(n->fix);
    g_free(n->inspected);
}

/* Unless Pacemaker excludes the node. */
static void
evaluate(const qm_snapshot *s, const char *resource, qm_failover_node *n)
{
    const qm_rehearsal *r = qm__readiness_get(s->readiness, n->node, resource);
    bool doubt;
    const char *objection = qm__told_reason(s->told, n->node, resource, &doubt);

    if (r->state == QM_REHEARSAL_FAILED && !r->outdated) {
        n->state = QM_FAILOVER_FAILED;
        n->reason = g_strdup(r->reason);
    } else if (objection != NULL && !doubt) {
        n->state = QM_FAILOVER_FAILED;
        n->reason = g_strdup(objection);
    } else if (qm__rehearsal_is_ready(r)) {
        n->state = QM_FAILOVER_READY;
        return;
    } else {
        n->reason = g_strdup(r->state == QM_REHEARSAL_UNVERIFIED
                                 ? r->reason
                                 : "its last rehearsal is outdated");
    }
    n->fix = g_strdup_printf(
        "quickmig verify %s%s", resource,
        n->state == QM_FAILOVER_FAILED ? "   # after fixing the cause" : "");
}

static const qm_blocker *
blocker_for(const GPtrArray *blockers, const char *node)
{
    QM_EACH_IN (const qm_blocker, b, blockers)
        if (strcmp(b->node, node) == 0)
            return b;
    return NULL;
}

static void
add_nodes(qm_failover_status *status, const qm_snapshot *s,
          const char *resource)
{
    g_autoptr(GPtrArray) blockers =
        qm__blockers_of_failover(s->cib, s->monitor, resource, s->capacities);

    status->general = true;
    for (const char *const *name = qm__told_nodes(s->told); *name != NULL;
         name++) {
        const qm_rehearsal *r =
            qm__readiness_get(s->readiness, *name, resource);
        const qm_blocker *b = blocker_for(blockers, *name);
        qm_failover_node n = {
            .time = r->time, .conclusive = r->state != QM_REHEARSAL_UNVERIFIED};

        if (qm__same(*name, status->owner))
            continue;
        n.node = g_strdup(*name);
        n.inspected = g_strdup(r->inspected);
        if (b == NULL) {
            evaluate(s, resource, &n);
        } else {
            n.state = b->kind == QM_BLOCKER_INELIGIBLE ? QM_FAILOVER_FAILED
                                                       : QM_FAILOVER_EXCLUDED;
            n.reason = g_strdup(b->text);
            n.fix = g_strdup(b->fix);
        }
        status->general &= b != NULL && b->kind < QM_BLOCKER_CONSTRAINT;
        g_array_append_val(status->nodes, n);
    }
}

/* --- all of them --------------------------------------------------------- */

static void
summarize_ready(qm_failover_status *status)
{
    GString *text = g_string_new("can fail over to ");

    status->state = QM_FAILOVER_READY;
    for (guint i = 0, listed = 0; i < status->nodes->len; i++) {
        const qm_failover_node *n = node_at(status, i);

        if (n->state != QM_FAILOVER_READY)
            continue;
        status->time = listed > 0 ? MIN(status->time, n->time) : n->time;
        g_string_append_printf(text, "%s%s", listed++ > 0 ? ", " : "", n->node);
    }
    status->text = g_string_free(text, FALSE);
}

/* Nodes with the same reason share it. */
static void
summarize_nowhere(qm_failover_status *status)
{
    GString *text = g_string_new(CANNOT);
    guint count = status->nodes->len;

    status->state = qm__failover_count(status, QM_FAILOVER_FAILED) > 0
                        ? QM_FAILOVER_FAILED
                        : QM_FAILOVER_EXCLUDED;
    if (count == 0)
        g_string_append(text, "the cluster has only one node");
    for (guint i = 0; i < count; i++) {
        const qm_failover_node *n = node_at(status, i);

        if (status->fix == NULL && n->state == status->state)
            status->fix = g_strdup(n->fix);
        if (i + 1 < count &&
            strcmp(n->reason, node_at(status, i + 1)->reason) == 0)
            g_string_append_printf(text, "%s, ", n->node);
        else
            g_string_append_printf(text, "%s: %s%s", n->node, n->reason,
                                   i + 1 < count ? "; " : "");
    }
    status->text = g_string_free(text, FALSE);
    status->cause = status->text + strlen(CANNOT);
}

/* A state or setting that rules out every node; NULL: none.  The caller frees.
 */
static char *
configured_cause(const qm_snapshot *s, const qm_status_rsc *resource)
{
    g_autoptr(qm_blocker) b = qm__blocker_of_cluster(s->cib, s->monitor);
    qm_watchdog watchdog = s->watchdog;

    if (b != NULL && !qm__blocker_is_transient(b))
        return g_strdup(b->text);
    if (!resource->managed)
        return g_strdup("Pacemaker does not manage it");
    if (s->monitor->no_fencing)
        return g_strdup("fencing is disabled");
    if (s->cib != NULL && resource->nodes != NULL &&
        qm__watchdog_property(s->cib) != NULL &&
        qm__watchdog_published(s->cib, resource->nodes->name, &watchdog))
        watchdog.wait_s = qm__watchdog_wait(s->cib, resource->nodes->name,
                                            &(qm_sbd){.variable_s = 1});
    return g_strdup(qm__watchdog_obstacle(s->cib, &watchdog));
}

static bool
loses_quorum(const qm_snapshot *s, const qm_status_node *owner)
{
    return s->monitor->summary && !s->monitor->ignores_quorum &&
           qm__quorum_depends_on(s->quorum_needs, owner->id);
}

void
qm__failover_status_exclude(qm_failover_status *status, const char *cause,
                            const char *fix)
{
    g_free(status->text);
    g_free(status->fix);
    status->state = QM_FAILOVER_EXCLUDED;
    status->text = g_strconcat(CANNOT, cause, NULL);
    status->cause = status->text + strlen(CANNOT);
    status->fix = g_strdup(fix);
    status->time = 0;
}

qm_failover_status *
qm__failover_status_new(const qm_snapshot *s, const char *resource)
{
    const qm_status_rsc *n = qm__status_primitive(s->monitor, resource);

    return n != NULL && n->nodes != NULL ? qm__failover_status_of(s, n) : NULL;
}

qm_failover_status *
qm__failover_status_of(const qm_snapshot *s, const qm_status_rsc *n)
{
    const char *resource = n->id;
    const qm_status_node *at = n->nodes;
    char *owner = at != NULL ? g_strdup(at->name) : NULL;
    g_autofree char *cause = NULL;
    qm_failover_status *status;

    status = g_new0(qm_failover_status, 1);
    status->owner = owner;
    status->nodes = g_array_new(FALSE, FALSE, sizeof(qm_failover_node));
    g_array_set_clear_func(status->nodes, clear_node);
    add_nodes(status, s, resource);
    cause = configured_cause(s, n);
    status->configured = cause != NULL;
    if (cause == NULL && !status->general && at != NULL && loses_quorum(s, at))
        cause = g_strdup_printf("without %s, the cluster has no quorum", owner);
    if (cause != NULL) {
        status->general = true;
        qm__failover_status_exclude(
            status, cause,
            status->configured ? "quickmig doctor"
                               : "corosync-quorumtool -s   # then start the "
                                 "missing nodes, or add a vote");
    } else if (qm__failover_count(status, QM_FAILOVER_READY) > 0) {
        summarize_ready(status);
    } else if (qm__failover_count(status, QM_FAILOVER_UNVERIFIED) > 0) {
        status->text = g_strdup("failover is not verified");
        status->fix = g_strconcat("quickmig verify ", resource, NULL);
    } else {
        summarize_nowhere(status);
    }
    return status;
}

void
qm__failover_status_free(qm_failover_status *status)
{
    if (status == NULL)
        return;
    g_free(status->owner);
    g_array_unref(status->nodes);
    g_free(status->text);
    g_free(status->fix);
    g_free(status);
}

bool
qm__failover_status_equal(const qm_failover_status *a,
                          const qm_failover_status *b)
{
    if (a == NULL || b == NULL)
        return a == b;
    if (strcmp(a->text, b->text) != 0 || a->nodes->len != b->nodes->len)
        return false;
    for (guint i = 0; i < a->nodes->len; i++) {
        const qm_failover_node *x = node_at(a, i), *y = node_at(b, i);

        if (strcmp(x->node, y->node) != 0 || x->time != y->time ||
            g_strcmp0(x->reason, y->reason) != 0)
            return false;
    }
    return true;
}

char *
qm__failover_describe(const qm_failover_status *status, int64_t now)
{
    int64_t minutes = MAX(now - status->time, 0) / (60 * QM_S);

    if (status->time == 0)
        return g_strdup(status->text);
    return g_strdup_printf("%s (rehearsed %" G_GINT64_FORMAT " %s ago)",
                           status->text, minutes < 120 ? minutes : minutes / 60,
                           minutes < 120 ? "min" : "h");
}
