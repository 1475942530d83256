/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/cause.h"
#include "base/plain.h"
#include "base/reason.h"
#include "pacemaker/cluster.h"
#include "outage.h"
#include "pacemaker/failover.h"
#include "pacemaker/model/published.h"
#include "pacemaker/rest.h"
#include "pacemaker/sbd.h"

/* --- Pacemaker ----------------------------------------------------------- */

void
qm__outage_free(qm_outage *down)
{
    if (down == NULL)
        return;
    g_free(down->resource);
    g_free(down->lost);
    g_free(down->unproven);
    g_free(down->host_fix);
    g_ptr_array_unref(down->failures);
    qm__blocker_free(down->blocker);
    g_free(down);
}

/* An action is in progress, or it is meant to be stopped. */
static bool
is_at_rest(const qm_status_rsc *resource)
{
    return resource->doing == NULL && qm__status_is_wanted(resource);
}

/* @ret_lost: where it was, on a node that is not there. */
static bool
runs(const qm_status *monitor, const qm_status_rsc *resource, char **ret_lost)
{
    QM_EACH (at, resource->nodes) {
        const qm_status_node *n = qm__status_host(monitor, at->name);

        if (n != NULL && n->online)
            return true;
        if (*ret_lost == NULL)
            *ret_lost = g_strdup(at->name);
    }
    return false;
}

static gint
by_node(gconstpointer a, gconstpointer b)
{
    return strcmp((*(qm_node_failure *const *) a)->node,
                  (*(qm_node_failure *const *) b)->node);
}

/* Pacemaker remembers the last failure of an action beside its last result. */
static void
add_failures(qm_outage *down, const qm_cib *cib)
{
    QM_EACH (state, cib->states)
        QM_EACH (a, state->history)
            if (qm__same(a->resource, down->resource) && a->id != NULL &&
                strstr(a->id, "_last_failure_") != NULL &&
                a->rc != 0) /* 0: a probe found it running */
                g_ptr_array_add(down->failures,
                                qm__node_failure_new(state->name, a->operation,
                                                     a->exit_reason));
    g_ptr_array_sort(down->failures, by_node);
}

static char *
unproven_owner(const qm_outage *down, const qm_cib *cib)
{
    QM_EACH (n, cib->nodes) {
        g_autofree char *refusal = g_strdup_printf(
            "%s %s", n->name, qm__cause_text(QM_CAUSE_OWNER_ALIVE));

        QM_EACH_IN (const qm_node_failure, f, down->failures)
            if (qm__doubt_of(cib, n->name).flaw != QM_WATCHDOG_SOUND &&
                strstr(f->reason, refusal) != NULL)
                return g_strdup(n->name);
    }
    return NULL;
}

/* A node's own check names the cause better than libvirt does. */
static char *
host_fix(const qm_outage *down, const qm_cib *cib)
{
    g_autofree char *name = g_strconcat(QM_TOLD_REASON, down->resource, NULL);
    char *fix = NULL;

    QM_EACH_IN (const qm_node_failure, f, down->failures)
        if (fix == NULL)
            fix = qm__host_fix(qm__cib_transient(cib, f->node, name), f->node,
                               down->resource)
                      ?: qm__host_fix(f->reason, f->node, down->resource);
    return fix;
}

/* What Pacemaker does not know any more. */
static void
add_past(qm_outage *down, const GPtrArray *past)
{
    QM_EACH_IN (const qm_node_failure, f, past) {
        qm_node_failure *copy;

        if (qm__failures_have_node(down->failures, f->node))
            continue;
        copy = qm__node_failure_new(f->node, f->action, f->reason);
        copy->past = true;
        g_ptr_array_add(down->failures, copy);
    }
}

/* Called before the vault's failures are added: those exclude no node. */
static qm_blocker *
find_blocker(const qm_outage *down, const qm_cib *cib, const qm_status *monitor)
{
    g_autoptr(GPtrArray) failed = g_ptr_array_new();
    qm_blocker *blocker = qm__blocker_of_cluster(cib, monitor);

    if (blocker != NULL || down->lost != NULL)
        return blocker;
    QM_EACH_IN (const qm_node_failure, f, down->failures)
        if (strcmp(f->action, "start") == 0)
            g_ptr_array_add(failed, f->node);
    g_ptr_array_add(failed, NULL);
    return qm__blocker_of_resource(cib, monitor, down->resource,
                                   (const char *const *) failed->pdata);
}

qm_outage *
qm__outage_new(const qm_cib *cib, const qm_status *monitor,
               const char *resource, const GPtrArray *past)
{
    const qm_status_rsc *n = qm__status_primitive(monitor, resource);
    g_autofree char *lost = NULL;
    qm_outage *down;

    if (n != NULL ? !is_at_rest(n) || runs(monitor, n, &lost)
                  : past == NULL || past->len == 0)
        return NULL;
    down = g_new0(qm_outage, 1);
    down->resource = g_strdup(resource);
    down->cannot_fence = lost != NULL && qm__cannot_fence(monitor, lost);
    down->lost = g_steal_pointer(&lost);
    down->failures = g_ptr_array_new_with_free_func(qm__node_failure_free);
    if (n != NULL) {
        add_failures(down, cib);
        down->unproven = unproven_owner(down, cib);
        down->host_fix = host_fix(down, cib);
        down->blocker = find_blocker(down, cib, monitor);
        down->recovering = down->blocker != NULL &&
                           down->blocker->kind == QM_BLOCKER_FENCING_PENDING;
    }
    add_past(down, past);
    return down;
}

/* The published reason may belong to an older failure.  It has no double
 * quotes. */
static bool
is_whole_of(const char *whole, const char *reason)
{
    g_autofree char *shown = qm__short_reason(whole);
    g_autofree char *part = g_strdelimit(g_strdup(reason), "\"", '\'');

    return strlen(whole) > strlen(reason) && g_str_has_prefix(shown, part);
}

static bool
has_failed_start(const qm_outage *down)
{
    QM_EACH_IN (const qm_node_failure, f, down->failures)
        if (!f->past && strcmp(f->action, "start") == 0)
            return true;
    return false;
}

/* Nothing speaks against its start, and the DC has work left. */
static bool
is_queued(const qm_outage *down, int64_t deadline)
{
    return down->resource != NULL && down->blocker == NULL &&
           down->lost == NULL && !has_failed_start(down) &&
           qm__dc_state(deadline) > QM_DC_IDLE;
}

void
qm__outage_complete(qm_outage *down, const qm_vault_info *vm, int64_t deadline)
{
    g_autoptr(GHashTable) told = NULL;

    down->recovering |= is_queued(down, deadline);
    if (down->failures->len > 0 && down->resource != NULL)
        (void) qm__cluster_get_failures(down->resource, deadline, &told,
                                        NULL); /* else as Pacemaker has them */
    QM_EACH_IN (qm_node_failure, f, down->failures) {
        const char *whole =
            told != NULL ? g_hash_table_lookup(told, f->node) : NULL;
        g_autofree char *reason = f->reason;
        g_autofree char *marked = NULL;

        if (whole == NULL || !is_whole_of(whole, reason))
            whole = reason;
        if (whole == reason && !f->past && strlen(reason) == QM_REASON_SHOWN)
            whole = marked = g_strdup_printf(
                "%s... (the rest is in the log of %s)", reason, f->node);
        f->reason = qm__reason_tidy(whole, vm != NULL ? vm->uuid : NULL,
                                    vm != NULL ? vm->name : NULL);
    }
}

/* --- messages ------------------------------------------------------------- */

/* Otherwise a cleanup would not start it. */
static bool
is_down_by_failures(const qm_outage *down)
{
    if (down->blocker == NULL)
        return down->failures->len > 0;
    return down->blocker->each_node && has_failed_start(down);
}

/* Most start failures begin with their step and node: "restore on n2: ".
 * Returns the rest. */
static const char *
split_failure(const qm_node_failure *f, char **ret_step)
{
    const char *on = strchr(f->reason, ' ');
    g_autofree char *here = g_strdup_printf(" on %s: ", f->node);
    bool named = on != NULL && g_str_has_prefix(on, here);

    *ret_step = named ? g_strndup(f->reason, (gsize) (on - f->reason))
                      : g_strdup(f->action);
    return named ? on + strlen(here) : f->reason;
}

/* Pacemaker tries one node after the other, so one mistake fails on all. */
static bool
is_repetition(const qm_node_failure *a, const qm_node_failure *b)
{
    g_autofree char *step_a = NULL, *step_b = NULL;

    return !a->past && !b->past &&
           strcmp(split_failure(a, &step_a), split_failure(b, &step_b)) == 0 &&
           strcmp(step_a, step_b) == 0;
}

/* NULL: an earlier line covers it. */
static char *
failure_line(const GPtrArray *failures, guint index, bool merge)
{
    const qm_node_failure *f = failures->pdata[index];
    g_autoptr(GString) nodes = g_string_new(f->node);
    g_autofree char *step = NULL;
    const char *reason = split_failure(f, &step);

    for (guint i = 0; merge && i < failures->len; i++) {
        const qm_node_failure *other = failures->pdata[i];

        if (i == index || !is_repetition(f, other))
            continue;
        if (i < index)
            return NULL;
        g_string_append_printf(nodes, ", %s", other->node);
    }
    return g_strdup_printf("%s on %s%s%s", step, nodes->str,
                           reason[0] != '\0' ? ": " : " failed", reason);
}

static char *
lost_line(const qm_outage *down)
{
    if (qm__blocker_is_partition(down->blocker))
        return g_strdup_printf(
            "%s is unreachable from here, and may still run it", down->lost);
    if (down->recovering)
        return g_strdup_printf("failover in progress: fencing %s, which ran it",
                               down->lost);
    return g_strdup_printf("%s, which ran it, is lost and %s", down->lost,
                           down->cannot_fence ? "cannot be fenced"
                                              : "was not fenced yet");
}

static GStrv
describe(const qm_outage *down, bool merge)
{
    const qm_blocker *b = down->blocker;
    bool failures = is_down_by_failures(down);
    GPtrArray *lines = g_ptr_array_new();

    if (b != NULL && !failures &&
        (down->lost == NULL || g_strcmp0(b->node, down->lost) != 0))
        g_ptr_array_add(lines, g_strdup(b->text));
    if (down->lost != NULL)
        g_ptr_array_add(lines, lost_line(down));
    if (failures && down->awaits_storage)
        g_ptr_array_add(lines, g_strdup("waiting for storage"));
    for (guint i = 0; failures && i < down->failures->len; i++) {
        char *line = failure_line(down->failures, i, merge);

        if (line != NULL)
            g_ptr_array_add(lines, line);
    }
    if (b != NULL && failures)
        g_ptr_array_add(lines, g_strdup(b->text));
    if (b == NULL && down->recovering)
        g_ptr_array_add(
            lines,
            g_strdup("start or failover in progress: waiting for its turn"));
    if (lines->len == 0)
        g_ptr_array_add(
            lines,
            g_strdup("Pacemaker has not started it, and reports no reason"));
    g_ptr_array_add(lines, NULL);
    return (GStrv) g_ptr_array_free(lines, FALSE);
}

GStrv
qm__outage_lines(const qm_outage *down)
{
    return describe(down, false);
}

char *
qm__outage_text(const qm_outage *down)
{
    g_auto(GStrv) lines = describe(down, true);

    return g_strjoinv("; ", lines);
}

char *
qm__outage_fix(const qm_outage *down)
{
    if (down->recovering)
        return g_strdup(QM_NO_FIX);
    if (down->unproven != NULL)
        return g_strdup_printf(
            "stonith_admin --confirm %s; crm_resource --cleanup --resource %s"
            "   # only after you have powered %s off",
            down->unproven, down->resource, down->unproven);
    if (down->blocker != NULL && !is_down_by_failures(down))
        return g_strdup(down->blocker->fix);
    if (down->lost != NULL)
        return qm__fencing_fix(down->lost, down->cannot_fence);
    if (down->awaits_storage)
        return g_strdup(
            "restore access to the storage; the VM then starts by itself");
    if (down->resource == NULL)
        return g_strdup("quickmig status   # on a node of its cluster");
    if (down->host_fix != NULL) {
        const char *comment = strstr(down->host_fix, "   #");

        return g_strdup_printf("%.*s && crm_resource --cleanup --resource %s%s",
                               (int) (comment - down->host_fix), down->host_fix,
                               down->resource, comment);
    }
    if (down->failures->len > 0)
        return g_strdup_printf(
            "crm_resource --cleanup --resource %s   # when the cause is fixed",
            down->resource);
    return g_strdup("crm_simulate --live-check --show-scores");
}

const char *
qm__outage_cause(const qm_outage *down)
{
    if (down->blocker != NULL && !is_down_by_failures(down))
        return qm__blocker_name(down->blocker->kind);
    if (down->lost != NULL)
        return qm__blocker_name(down->cannot_fence
                                    ? QM_BLOCKER_FENCING_FAILED
                                    : QM_BLOCKER_FENCING_PENDING);
    if (down->awaits_storage)
        return "storage";
    return down->failures->len > 0 ? "failed" : "unknown";
}
