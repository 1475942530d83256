/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * What "crm_resource --wait" is for.  From Pacemaker 2.1.7 to 3.0.1 that one
 * never ends where a recurring monitor keeps failing, of a resource that is not
 * managed or may not run: any such resource in the cluster would hold up every
 * drain, move and protection here.  So the same two questions are asked, but
 * for these monitors: is an action under way, and would the scheduler want
 * another one?
 */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/fail.h"
#include "base/spawn.h"
#include "base/timeouts.h"
#include "base/xml-walk.h"
#include "cib-copy.h"
#include "cib-given.h"
#include "internal.h"
#include "read-cache.h"
#include "rest.h"

#define LOOK_MS    700
#define NEWS_TIME  (2 * QM_S)
#define QUIET_POLL (30 * QM_MS)

/* Under way, and not over and over again. */
static bool
is_pending(const qm_cib_action *a)
{
    return a->status == QM_EXEC_PENDING &&
           (a->interval_ms == 0 || !qm__same(a->operation, "monitor"));
}

/* Pseudo-actions do not count: with a placement-strategy, every graph has one
 * for each node.  Nor does a failure that has expired: if the clocks differ,
 * the DC may leave it until its next cluster-recheck-interval. */
static bool
is_wanted(xmlNode *graph, const char *resource)
{
    static const char *const kinds[] = {"rsc_op", "crm_event"};

    for (size_t i = 0; i < G_N_ELEMENTS(kinds); i++)
        QM_EACH_ELEMENT (action, graph, kinds[i])
            if (!qm__walk_has(action, "operation", "clear_failcount") &&
                (resource == NULL ||
                 qm__walk_find(action, "primitive", resource) != NULL))
                return true;
    return false;
}

bool
qm__rest_judge(const char *cib, const char *graph, const char *resource,
               bool *ret_rest, GError **error)
{
    g_autoptr(qm_cib) model = NULL;
    g_autoptr(xmlDoc) wanted = NULL;
    bool rest;

    if (!qm__cib_parse(cib, &model, error) ||
        !qm__walk_parse(graph, "Pacemaker's transition graph", &wanted, error))
        return false;
    rest = !is_wanted(xmlDocGetRootElement(wanted), resource);
    QM_EACH (state, model->states)
        QM_EACH (a, state->history)
            if (is_pending(a) &&
                (resource == NULL || qm__same(a->resource, resource)))
                rest = false;
    *ret_rest = rest;
    return true;
}

/* As quickmig-pcmk await-quiet.  False: the node has no copy of the CIB. */
static bool
watch_copy(int64_t until)
{
    static const char *const request[] = {"select", QM_CIB_PENDING, "/cib",
                                          NULL};
    int64_t quiet_at = qm__deadline_in(2 * QM_CIB_QUIET_US);
    g_autofree char *last = NULL;

    do {
        char *now;

        if (!qm__cib_copy_ask(request, until + QM_S, &now))
            return false;
        if (last != NULL && strcmp(last, now) != 0)
            quiet_at = qm__deadline_in(QM_CIB_QUIET_US);
        g_free(last);
        last = now;
    } while ((!qm__passed(quiet_at) || strstr(last, "<lrm_rsc_op") != NULL) &&
             qm__poll_again(QUIET_POLL, until));
    return true;
}

void
qm__cluster_await_news(int64_t deadline)
{
    int64_t time = CLAMP(qm__remaining(deadline), 0, NEWS_TIME);
    g_autofree char *ms = g_strdup_printf("%" PRIi64, time / QM_MS);
    const char *request[] = {"await-quiet", ms, NULL};

    qm__read_cache_flush();
    if (!watch_copy(qm__deadline_in(time)) &&
        !qm__library_call(request, NULL, "watch the CIB",
                          qm__deadline_in(time + QM_S), NULL, NULL))
        (void) qm__poll_again(LOOK_MS * QM_MS, deadline);
}

bool
qm__cluster_await_rest(int64_t deadline, GError **error)
{
    return qm__cluster_await_rest_of(NULL, deadline, error);
}

bool
qm__cluster_rests(const char *resource, int64_t deadline, bool *ret_rest,
                  GError **error)
{
    g_autofree char *cib = NULL, *graph = NULL;

    /* A pending action makes the simulation unnecessary. */
    return qm__cib_query(deadline, &cib, error) &&
           qm__rest_judge(cib, "<graph/>", resource, ret_rest, error) &&
           (!*ret_rest ||
            (qm__cib_graph(cib, deadline, &graph, error) &&
             qm__rest_judge(cib, graph, resource, ret_rest, error)));
}

/* Who has answered before, and is cut off by the deadline, does not hang. */
bool
qm__cluster_await_rest_of(const char *resource, int64_t deadline,
                          GError **error)
{
    for (bool answered = false;; answered = true) {
        g_autoptr(GError) why = NULL;
        bool rest;

        if (qm__cluster_rests(resource, deadline, &rest, &why)) {
            if (rest)
                return true;
        } else if (!answered ||
                   !g_error_matches(why, QM_ERROR, QM_ERROR_TIMEOUT)) {
            return qm__propagate(error, &why);
        }
        if (qm__remaining(deadline) < LOOK_MS * QM_MS)
            return qm__fail(
                error, QM_ERROR_TIMEOUT,
                "timed out waiting for the cluster to become idle; see "
                "crm_mon -1rf");
        qm__cluster_await_news(deadline - LOOK_MS * QM_MS);
    }
}

qm_dc_state
qm__dc_state(int64_t deadline)
{
    static const char *const request[] = {"dc-state", NULL};
    g_autofree char *state = NULL;

    if (!qm__library_call(request, NULL, "ask the DC", deadline, &state, NULL))
        return QM_DC_UNKNOWN;
    if (qm__same(g_strstrip(state), "S_IDLE"))
        return QM_DC_IDLE;
    return qm__same(state, "S_POLICY_ENGINE") ? QM_DC_SCHEDULING : QM_DC_BUSY;
}

bool
qm__cluster_is_migrating(int64_t deadline)
{
    static const char xpath[] =
        "/cib/status/node_state[@crmd!='offline' and @crmd!='0']/lrm/"
        "lrm_resources/lrm_resource[@provider='quickmig']/"
        "lrm_rsc_op[@operation='migrate_to' and @op-status='-1']";
    static const char *const request[] = {"select", "/none", xpath, NULL};
    g_autofree char *out = NULL;
    g_autoptr(GError) why = NULL;

    if (!qm__library_call(request, NULL, "query the CIB", deadline, &out, &why))
        return g_error_matches(why, QM_ERROR, QM_ERROR_TIMEOUT);
    return strstr(out, "migrate_to") != NULL;
}
