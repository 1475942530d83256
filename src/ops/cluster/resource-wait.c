/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Polls the cluster until a change has taken effect.
 */
#include "config.h"
#include <string.h>
#include "pacemaker/change.h"
#include "pacemaker/cib.h"
#include "cluster-retry.h"
#include "pacemaker/rest.h"
#include "pacemaker/simulate/related.h"
#include "postponed-stop.h"
#include "resource-wait.h"
#include "base/timeouts.h"

#define PROBE_AGAIN (10 * QM_S)
#define RECHECK     (2 * QM_S)
#define SETTLED     (10 * QM_S) /* for the nodes to publish where it can run */

static bool
await_news(int64_t deadline)
{
    if (qm__passed(deadline))
        return false;
    qm__cluster_await_news(deadline);
    return true;
}

/* --- probes -------------------------------------------------------------- */

/* The node's probe of the resource that has ended; NULL: none yet. */
static const qm_cib_action *
find_probe(const qm_node_state *state, const qm_expected_probe *sight)
{
    QM_EACH (a, state->history)
        if (qm__same(a->resource, sight->id) &&
            qm__same(a->operation, "monitor") && a->interval_ms == 0 &&
            a->status != QM_EXEC_PENDING &&
            (sight->provider == NULL || qm__same(a->provider, sight->provider)))
            return a;
    return NULL;
}

/* Not there, or nothing there that could run it. */
static bool
is_nowhere(const qm_cib_action *probe)
{
    return probe->rc == QM_RC_NOT_RUNNING || probe->rc == QM_RC_NOT_INSTALLED;
}

static bool
judge_probe(const qm_cib_action *probe, const char *node, bool expected,
            GError **error)
{
    if (expected ? probe->rc == 0 : is_nowhere(probe))
        return true;
    return qm__refuse(error,
                      expected ? "its agent does not find it on %s: %s"
                               : "it may run on %s already: %s",
                      node,
                      probe->exit_reason != NULL && *probe->exit_reason != '\0'
                          ? probe->exit_reason
                          : "its probe failed");
}

bool
qm__check_expected(const qm_cib *cib, const qm_expected_probe *sight,
                   bool *ret_done, GError **error)
{
    bool seen = false;

    *ret_done = true;
    QM_EACH (state, cib->states) {
        const qm_cib_action *probe;

        if (!state->online || !state->joined)
            continue;
        seen = true;
        probe = find_probe(state, sight);
        if (probe == NULL)
            *ret_done &= !qm__is_discovered_on(cib, sight->id, state->name);
        else if (!judge_probe(probe, state->name,
                              g_strcmp0(state->name, sight->node) == 0, error))
            return false;
    }
    /* This node is online, so a status without any is incomplete. */
    *ret_done = *ret_done && seen;
    return true;
}

/* A crash that quickmigd reports replaces or overrides the probe, and Pacemaker
 * does not probe again. */
static bool
has_reported_failure(const qm_cib *cib, const char *id)
{
    QM_EACH (state, cib->states)
        QM_EACH (a, state->history)
            if (state->online && qm__same(a->resource, id) &&
                qm__same(a->operation, "asyncmon"))
                return true;
    return false;
}

/* quickmigd releases a new resource that all nodes have probed, if the command
 * is slow.  The start then replaces a probe in the history. */
static bool
was_released(const qm_cib *cib, const char *id)
{
    const qm_cib_rsc *r = qm__cib_primitive(cib, id);

    if (r == NULL || qm__attr(r->meta, "is-managed") != NULL ||
        qm__attr(r->meta, "maintenance") != NULL)
        return false;
    QM_EACH (state, cib->states)
        QM_EACH (a, state->history)
            if (state->online && qm__same(a->resource, id) &&
                qm__same(a->operation, "start"))
                return true;
    return false;
}

/* An idle Pacemaker has nothing left to probe, so a result was lost. */
bool
qm__await_expected(const qm_op_context *ctx, const qm_expected_probe *sight,
                   int64_t deadline, GError **error)
{
    int64_t patience = PROBE_AGAIN, ask_at = qm__deadline_in(patience);
    bool done = false;

    do {
        bool idle = qm__passed(ask_at) &&
                    qm__dc_state(qm__op_deadline(ctx)) == QM_DC_IDLE;
        g_autoptr(qm_cib) cib = NULL;
        bool failed;

        if (!qm__op_cib(ctx, &cib, error))
            return false;
        if (was_released(cib, sight->id))
            return true;
        failed = has_reported_failure(cib, sight->id);
        if (!failed && !qm__check_expected(cib, sight, &done, error))
            return false;
        if ((failed || (idle && !done)) &&
            !qm__resource_reprobe(sight->id, qm__op_deadline(ctx), error))
            return false;
        if (idle)
            ask_at = qm__deadline_in(patience *= 2);
    } while (!done && await_news(deadline));
    if (!done)
        g_set_error(error, QM_ERROR, QM_ERROR_TIMEOUT,
                    "timed out waiting for all nodes to probe %s", sight->id);
    return done;
}

/* --- waiting ------------------------------------------------------------- */

static bool
has_reached(const qm_placement *at, qm_await what)
{
    unsigned n = at->nodes != NULL ? g_strv_length(at->nodes) : 0;

    if (what == QM_AWAIT_STOPPED)
        return !at->found || (n == 0 && at->pending == NULL);
    return at->found && n == 1 && at->pending == NULL && !at->failed;
}

/* The caller has already changed something, so this is no refusal. */
static bool
fail_blocked(const qm_op_context *ctx, const char *id, GError **error)
{
    g_autoptr(GError) why = NULL;

    return qm__refuse_blocked(ctx, id, &why) ||
           qm__fail(error, QM_ERROR_IO, "%s", why->message);
}

/* Pacemaker has nothing left to do for it. */
static bool
has_settled_short(const qm_op_context *ctx, const char *id, qm_await what)
{
    g_auto(qm_placement) at = {0};
    bool rest = false;

    return qm__cluster_rests(id, qm__op_deadline(ctx), &rest, NULL) && rest &&
           qm__placement_poll(id, "", &at, NULL, NULL) && at.pending == NULL &&
           !at.blocked && !has_reached(&at, what);
}

bool
qm__await_resource(const qm_op_context *ctx, const char *id, qm_await what,
                   int64_t deadline, char **ret_node, GError **error)
{
    bool start = what == QM_AWAIT_STARTED, gave_way = false;
    int64_t check_at = qm__deadline_in(SETTLED);

    do {
        g_auto(qm_placement) at = {0};

        if (!qm__placement_poll(id, "", &at, NULL, error))
            return false;
        /* After a postponed stop it is listed as stopped until its probe. */
        if (gave_way && !at.blocked) {
            gave_way = !qm__cluster_await_rest_of(id, deadline, NULL);
            continue;
        }
        if (has_reached(&at, what)) {
            if (start && ret_node != NULL)
                *ret_node = g_strdup(at.nodes[0]);
            return true;
        }
        gave_way = at.found && at.blocked;
        if (gave_way && !qm__block_is_brief(ctx, id))
            return fail_blocked(ctx, id, error);
        if (start && !gave_way && at.found && at.failed && at.pending == NULL)
            return qm__fail(error, QM_ERROR_IO,
                            "%s has failed to start; crm_mon -1rf shows why",
                            id);
        if (!qm__passed(check_at))
            continue;
        check_at = qm__deadline_in(RECHECK);
        if (has_settled_short(ctx, id, what))
            return qm__fail(
                error, QM_ERROR_IO,
                "Pacemaker does not %s %s; quickmig status shows why",
                start ? "start" : "stop", id);
    } while (await_news(deadline));
    return qm__fail(error, QM_ERROR_TIMEOUT,
                    "%s has not %s in time; see crm_mon -1rf", id,
                    start ? "started" : "stopped");
}
