/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/cause.h"
#include "base/plain.h"
#include "pacemaker/cib-read.h"
#include "pacemaker/cluster.h"
#include "outage.h"

/* --- failures ------------------------------------------------------------ */

static void
free_failure(gpointer data)
{
    qm_node_failure *f = data;

    g_free(f->node);
    g_free(f->action);
    g_free(f->reason);
    g_free(f);
}

static qm_node_failure *
failure_new(const char *node, const char *action, const char *reason)
{
    qm_node_failure *f = g_new0(qm_node_failure, 1);

    f->node = g_strdup(node != NULL ? node : "?");
    f->action = g_strdup(action != NULL ? action : "an action");
    f->reason = g_strdup(reason != NULL ? reason : "");
    return f;
}

static bool
has_node(const GPtrArray *failures, const char *node)
{
    for (guint i = 0; i < failures->len; i++)
        if (strcmp(((const qm_node_failure *) failures->pdata[i])->node,
                   node) == 0)
            return true;
    return false;
}

static bool
is_failure(const qm_history *h)
{
    qm_cause cause = qm__cause_of_record(h->cause);

    return cause == QM_CAUSE_RESTORE_FAILED || cause == QM_CAUSE_BOOT_FAILED;
}

GPtrArray *
qm__failures_read(const GArray *entries)
{
    GPtrArray *failures = g_ptr_array_new_with_free_func(free_failure);

    for (guint i = entries->len; i-- > 0;) {
        const qm_history *h = &g_array_index(entries, qm_history, i);

        if (h->to != QM_STATE_OFF && h->to != QM_STATE_SAVED)
            continue;
        if (!is_failure(h))
            break; /* it was stopped */
        if (!has_node(failures, h->node))
            g_ptr_array_insert(failures, 0,
                               failure_new(h->node, "start", h->cause));
    }
    return failures;
}

/* Most start failures already name the action and the node. */
static char *
failure_text(const qm_node_failure *f)
{
    const char *on = strchr(f->reason, ' ');
    g_autofree char *here = g_strdup_printf(" on %s: ", f->node);

    if (on != NULL && g_str_has_prefix(on, here))
        return g_strdup(f->reason);
    return g_strdup_printf("%s on %s%s%s", f->action, f->node,
                           f->reason[0] != '\0' ? ": " : " failed", f->reason);
}

/* --- Pacemaker ----------------------------------------------------------- */

void
qm__outage_free(qm_outage *down)
{
    if (down == NULL)
        return;
    g_free(down->resource);
    g_free(down->lost);
    g_ptr_array_unref(down->failures);
    g_free(down);
}

static bool
is_true(const xmlNode *n, const char *name)
{
    return qm__walk_has(n, name, "true");
}

static bool
is_online(xmlNode *monitor, const char *node)
{
    xmlNode *n = NULL;

    while ((n = qm__cib_next_host(monitor, n)) != NULL)
        if (qm__walk_has(n, "name", node))
            return is_true(n, "online");
    return false;
}

/* The newest comes first. */
bool
qm__cannot_fence(xmlNode *monitor, const char *node)
{
    xmlNode *n = NULL;

    while ((n = qm__cib_next(monitor, n, "fence_event")) != NULL)
        if (qm__walk_has(n, "target", node) &&
            !qm__walk_has(n, "status", "pending"))
            return qm__walk_has(n, "status", "failed");
    return false;
}

/* An action is in progress, or it is meant to be stopped. */
static bool
is_at_rest(const xmlNode *resource)
{
    static const char *const changing[] = {"Starting", "Migrating", "Stopping"};
    g_autofree char *pending = qm__walk_get(resource, "pending");

    for (size_t i = 0; i < G_N_ELEMENTS(changing); i++)
        if (qm__walk_has(resource, "role", changing[i]))
            return false;
    return pending == NULL && !qm__walk_has(resource, "target_role", "Stopped");
}

/* @ret_lost: where it was, on a node that is not there. */
static bool
runs(xmlNode *monitor, const xmlNode *resource, char **ret_lost)
{
    for (xmlNode *at = resource->children; at != NULL; at = at->next) {
        g_autofree char *node = NULL;

        if (!qm__walk_is(at, "node"))
            continue;
        node = qm__walk_get(at, "name");
        if (node != NULL && is_online(monitor, node))
            return true;
        if (*ret_lost == NULL)
            *ret_lost = g_steal_pointer(&node);
    }
    return false;
}

/* Pacemaker remembers the last failure of an action beside its last result. */
static void
add_failures(qm_outage *down, xmlNode *cib)
{
    xmlNode *state = NULL;

    while ((state = qm__cib_next(cib, state, "node_state")) != NULL) {
        xmlNode *history = qm__walk_find(state, "lrm_resource", down->resource);

        for (xmlNode *op = history != NULL ? history->children : NULL;
             op != NULL; op = op->next) {
            g_autofree char *id = qm__walk_get(op, "id");
            g_autofree char *node = NULL, *action = NULL, *reason = NULL;

            if (id == NULL || strstr(id, "_last_failure_") == NULL)
                continue;
            node = qm__walk_get(state, "uname");
            action = qm__walk_get(op, "operation");
            reason = qm__walk_get(op, "exit-reason");
            g_ptr_array_add(down->failures, failure_new(node, action, reason));
        }
    }
}

/* What Pacemaker does not know any more. */
static void
add_past(qm_outage *down, const GPtrArray *past)
{
    for (guint i = 0; past != NULL && i < past->len; i++) {
        const qm_node_failure *f = past->pdata[i];

        if (!has_node(down->failures, f->node))
            g_ptr_array_add(down->failures,
                            failure_new(f->node, f->action, f->reason));
    }
}

static const xmlNode *
find_resource(xmlNode *monitor, const char *id)
{
    xmlNode *n = NULL;

    while (id != NULL && (n = qm__cib_next(monitor, n, "resource")) != NULL)
        if (qm__walk_has(n, "id", id))
            return n;
    return NULL;
}

qm_outage *
qm__outage_new(xmlNode *cib, xmlNode *monitor, const char *resource,
               const GPtrArray *past)
{
    const xmlNode *n =
        monitor != NULL ? find_resource(monitor, resource) : NULL;
    g_autofree char *lost = NULL;
    qm_outage *down;

    if (n != NULL ? !is_at_rest(n) || runs(monitor, n, &lost)
                  : past == NULL || past->len == 0)
        return NULL;
    down = g_new0(qm_outage, 1);
    down->resource = g_strdup(resource);
    down->cannot_fence = lost != NULL && qm__cannot_fence(monitor, lost);
    down->lost = g_steal_pointer(&lost);
    down->failures = g_ptr_array_new_with_free_func(free_failure);
    if (n != NULL)
        add_failures(down, cib);
    add_past(down, past);
    return down;
}

/* The published reason may belong to an older failure. */
void
qm__outage_complete(qm_outage *down, int64_t deadline)
{
    g_autoptr(GHashTable) told = NULL;

    if (down->failures->len == 0 || down->resource == NULL ||
        !qm__cluster_get_failures(down->resource, deadline, &told, NULL))
        return;
    for (guint i = 0; i < down->failures->len; i++) {
        qm_node_failure *f = down->failures->pdata[i];
        const char *whole = g_hash_table_lookup(told, f->node);
        g_autofree char *shown = whole != NULL ? qm__short_reason(whole) : NULL;

        if (shown != NULL && strlen(whole) > strlen(f->reason) &&
            g_str_has_prefix(shown, f->reason)) {
            g_free(f->reason);
            f->reason = g_strdup(whole);
        }
    }
}

/* --- messages ------------------------------------------------------------- */

GStrv
qm__outage_lines(const qm_outage *down)
{
    GPtrArray *lines = g_ptr_array_new();

    if (down->lost != NULL)
        g_ptr_array_add(
            lines,
            g_strdup_printf("%s, which ran it, is lost and %s", down->lost,
                            down->cannot_fence ? "cannot be fenced"
                                               : "was not fenced yet"));
    for (guint i = 0; i < down->failures->len; i++)
        g_ptr_array_add(lines, failure_text(down->failures->pdata[i]));
    if (lines->len == 0)
        g_ptr_array_add(
            lines, g_strdup("no node may run it, or none has enough capacity"));
    g_ptr_array_add(lines, NULL);
    return (GStrv) g_ptr_array_free(lines, FALSE);
}

char *
qm__outage_text(const qm_outage *down)
{
    g_auto(GStrv) lines = qm__outage_lines(down);

    return g_strjoinv("; ", lines);
}

char *
qm__outage_fix(const qm_outage *down)
{
    if (down->lost != NULL && down->cannot_fence)
        return g_strdup_printf("stonith_admin --confirm %s   # only after you "
                               "have seen that the machine is off",
                               down->lost);
    if (down->lost != NULL)
        return g_strdup_printf("stonith_admin --fence %s", down->lost);
    if (down->resource == NULL)
        return g_strdup("quickmig status   # on a node of its cluster");
    if (down->failures->len > 0)
        return g_strdup_printf(
            "crm_resource --cleanup --resource %s   # when the cause is fixed",
            down->resource);
    return g_strdup_printf("quickmig hosts %s", down->resource);
}
