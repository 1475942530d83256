/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/timeouts.h"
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
    n->fix = qm__host_fix(n->reason, n->node, resource)
                 ?: g_strdup_printf("quickmig verify %s%s", resource,
                                    n->state == QM_FAILOVER_FAILED
                                        ? "   # after fixing the cause"
                                        : "");
}

static const qm_blocker *
blocker_for(const GPtrArray *blockers, const char *node)
{
    QM_EACH_IN (const qm_blocker, b, blockers)
        if (strcmp(b->node, node) == 0)
            return b;
    return NULL;
}

/* @next: where the scheduler starts it, even if something has to make way. */
static void
add_nodes(qm_failover_status *status, const qm_snapshot *s,
          const char *resource, const char *next)
{
    g_autoptr(GPtrArray) blockers =
        qm__blockers_of_failover(s->cib, s->monitor, resource);

    status->general = true;
    QM_EACH_STRING (name, qm__told_nodes(s->told)) {
        const qm_rehearsal *r = qm__readiness_get(s->readiness, name, resource);
        const qm_blocker *b =
            qm__same(name, next) ? NULL : blocker_for(blockers, name);
        qm_failover_node n = {
            .time = r->time, .conclusive = r->state != QM_REHEARSAL_UNVERIFIED};

        if (qm__same(name, status->owner))
            continue;
        n.node = g_strdup(name);
        n.inspected = g_strdup(r->inspected);
        if (b == NULL) {
            evaluate(s, resource, &n);
        } else {
            n.state = b->kind == QM_BLOCKER_INELIGIBLE ? QM_FAILOVER_FAILED
                                                       : QM_FAILOVER_EXCLUDED;
            n.reason = g_strdup(b->text);
            n.fix = g_strdup(b->fix);
        }
        n.defect = n.state == QM_FAILOVER_FAILED || (b != NULL && b->undefined);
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

/* No node can be used, whatever their own states are. */
static void
exclude(qm_failover_status *status, const char *cause, const char *fix)
{
    status->state = QM_FAILOVER_EXCLUDED;
    status->text = g_strconcat(CANNOT, cause, NULL);
    status->cause = status->text + strlen(CANNOT);
    status->fix = g_strdup(fix);
}

/* The best that is known of why @resource would be down; NULL: it would run.
 * The caller frees the fix. */
static const char *
cause_of_outage(const qm_node_failure_plan *f, const char *resource,
                char **ret_fix)
{
    const qm_effect *e =
        f->stopped != NULL ? qm__effects_last(f->stopped, resource) : NULL;

    if (e == NULL && !qm__ids_contain(f->without_room, resource))
        return NULL;
    *ret_fix = g_strdup(e != NULL ? e->fix : f->memory_fix)
                   ?: g_strconcat("quickmig hosts ", resource, NULL);
    return e == NULL ? QM_NO_MEMORY : e->cause ?: "no reason given";
}

static const qm_node_failure_plan *
plan_of(const qm_snapshot *s, const char *node)
{
    QM_EACH_ITEM (const qm_node_failure_plan, f, s->failures)
        if (qm__same(f->node->name, node))
            return f;
    return NULL;
}

/* The node that the scheduler picks, if it is not ready.  A start that fails
 * there may find no capacity, or not its dependencies, on a ready one. */
static const qm_failover_node *
doubtful_choice(const qm_failover_status *status, const char *next)
{
    QM_EACH_ITEM (const qm_failover_node, n, status->nodes)
        if (qm__same(n->node, next) && n->state != QM_FAILOVER_READY)
            return n;
    return NULL;
}

/* Some node would do for it alone.  That leaves what it depends on, and the
 * node's other VMs. */
static void
summarize_candidates(qm_failover_status *status, const qm_node_failure_plan *f,
                     const char *resource, const char *next)
{
    const qm_failover_node *doubt = doubtful_choice(status, next);
    g_autofree char *fix = NULL, *text = NULL;
    const char *cause = f != NULL ? cause_of_outage(f, resource, &fix) : NULL;

    if (cause != NULL) {
        text = g_strdup_printf("if %s fails, it starts nowhere: %s",
                               status->owner, cause);
        exclude(status, text, fix);
    } else if (qm__failover_count(status, QM_FAILOVER_READY) == 0) {
        status->text = g_strdup("failover is not verified");
        status->fix = g_strconcat("quickmig verify ", resource, NULL);
    } else if (doubt != NULL) {
        status->text = g_strdup_printf(
            "failover is not verified on %s, which Pacemaker would pick: %s",
            doubt->node, doubt->reason ?: "it was not rehearsed there");
        status->fix = g_strdup(doubt->fix);
    } else {
        summarize_ready(status);
    }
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
    const qm_node_failure_plan *f = plan_of(s, owner);
    const char *next = f != NULL && f->after != NULL
                           ? qm__simulation_node(f->after, resource)
                           : NULL;
    g_autofree char *cause = NULL;
    qm_failover_status *status;

    status = g_new0(qm_failover_status, 1);
    status->owner = owner;
    status->nodes = qm__items_new(sizeof(qm_failover_node), clear_node);
    add_nodes(status, s, resource, next);
    cause = configured_cause(s, n);
    status->configured = cause != NULL;
    if (cause == NULL && !status->general && at != NULL && loses_quorum(s, at))
        cause = g_strdup_printf("without %s, the cluster has no quorum", owner);
    if (cause != NULL) {
        status->general = true;
        exclude(status, cause,
                status->configured ? "quickmig doctor" : QM_QUORUM_FIX);
    } else if (qm__failover_count(status, QM_FAILOVER_READY) > 0 ||
               qm__failover_count(status, QM_FAILOVER_UNVERIFIED) > 0) {
        summarize_candidates(status, f, resource, s->coupled ? next : NULL);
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

/* --- all VMs ------------------------------------------------------------- */

char *
qm__failure_plan_text(const qm_node_failure_plan *f)
{
    GString *text = g_string_new(NULL);

    for (guint i = 0; i < f->without_room->len; i++)
        g_string_append_printf(text, "%s%s", i > 0 ? ", " : "no capacity for ",
                               (const char *) f->without_room->pdata[i]);
    QM_EACH_IN (const qm_effect, e, f->stopped) {
        if (e->capacity)
            continue;
        g_string_append_printf(text, "%s%s is down", text->len > 0 ? "; " : "",
                               e->resource);
        if (e->cause != NULL)
            g_string_append_printf(text, " (%s)", e->cause);
    }
    return g_string_free(text, text->len == 0);
}

/* Takes @text and @fix. */
static void
add_finding(GPtrArray *findings, const char *node, char *text, char *fix)
{
    qm_blocker *b = qm__blocker_new(QM_BLOCKER_CAPACITY, text, fix);

    b->node = g_strdup(node);
    g_ptr_array_add(findings, b);
}

static void
add_failure(GPtrArray *findings, const qm_node_failure_plan *f)
{
    const char *vm =
        f->without_room->len > 0 ? f->without_room->pdata[0] : NULL;
    char *fix = NULL;
    const char *cause;

    QM_EACH_IN (const qm_effect, e, f->stopped)
        if (vm == NULL && e->vm)
            vm = e->resource;
    if (vm == NULL)
        return;
    cause = cause_of_outage(f, vm, &fix);
    add_finding(findings, f->node->name,
                g_strdup_printf("if %s fails, %s will be down: %s",
                                f->node->name, vm, cause),
                fix);
}

GPtrArray *
qm__capacity_findings(const qm_snapshot *s)
{
    GPtrArray *findings =
        g_ptr_array_new_with_free_func((GDestroyNotify) qm__blocker_free);

    QM_EACH (r, s->cib->primitives) {
        g_autoptr(GPtrArray) blockers =
            r->vm ? qm__blockers_of_failover(s->cib, s->monitor, r->id) : NULL;

        QM_EACH_IN (const qm_blocker, b, blockers)
            if (b->undefined && blocker_for(findings, b->node) == NULL)
                add_finding(findings, b->node,
                            g_strdup_printf("%s cannot run on %s: %s", r->id,
                                            b->node, b->text),
                            g_strdup(b->fix));
    }
    QM_EACH_ITEM (const qm_node_failure_plan, f, s->failures)
        add_failure(findings, f);
    return findings;
}
