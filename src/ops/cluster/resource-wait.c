/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Polls the cluster until a change has taken effect.
 */
#include "config.h"
#include <poll.h>
#include <string.h>
#include "pacemaker/cib-read.h"
#include "pacemaker/cib.h"
#include "cluster-retry.h"
#include "pacemaker/probe-history.h"
#include "resource-wait.h"
#include "base/node-state.h"
#include "base/timeouts.h"

#define LOOK_MS 300

/* OCF 1.1 */
#define OCF_ERR_INSTALLED 5
#define OCF_NOT_RUNNING   7

/* --- probes -------------------------------------------------------------- */

/* The node's probe of the resource that has ended; NULL: none yet. */
static xmlNode *
find_probe(xmlNode *state, const qm_expected_probe *sight)
{
    xmlNode *history = qm__walk_find(state, "lrm_resource", sight->id);

    if (history != NULL && sight->provider != NULL &&
        !qm__walk_has(history, "provider", sight->provider))
        return NULL; /* of the agent that it had before */
    for (xmlNode *op = history != NULL ? history->children : NULL; op != NULL;
         op = op->next)
        if (qm__walk_is(op, "lrm_rsc_op") &&
            qm__walk_has(op, "operation", "monitor") &&
            qm__walk_has(op, "interval", "0") &&
            !qm__walk_has(op, "op-status", "-1"))
            return op;
    return NULL;
}

/* Not there, or nothing there that could run it. */
static bool
is_nowhere(const xmlNode *probe)
{
    return qm__walk_has(probe, "rc-code", G_STRINGIFY(OCF_NOT_RUNNING)) ||
           qm__walk_has(probe, "rc-code", G_STRINGIFY(OCF_ERR_INSTALLED));
}

static bool
judge_probe(const xmlNode *probe, const char *node, bool expected,
            GError **error)
{
    g_autofree char *why = qm__walk_get(probe, "exit-reason");

    if (expected ? qm__walk_has(probe, "rc-code", "0") : is_nowhere(probe))
        return true;
    return qm__refuse(error,
                      expected ? "its agent does not find it on %s: %s"
                               : "it may run on %s already: %s",
                      node,
                      why != NULL && *why != '\0' ? why : "its probe failed");
}

bool
qm__check_expected(xmlNode *cib, const qm_expected_probe *sight, bool *ret_done,
                   GError **error)
{
    xmlNode *state = NULL;
    bool seen = false;

    *ret_done = true;
    while ((state = qm__cib_next(cib, state, "node_state")) != NULL) {
        g_autofree char *node = qm__walk_get(state, "uname");
        xmlNode *probe;

        if (!qm__node_state_is_online(state) ||
            !qm__walk_has(state, "join", "member"))
            continue;
        seen = true;
        probe = find_probe(state, sight);
        if (probe == NULL)
            *ret_done = false;
        else if (!judge_probe(probe, node, g_strcmp0(node, sight->node) == 0,
                              error))
            return false;
    }
    /* This node is online, so a status without any is incomplete. */
    *ret_done = *ret_done && seen;
    return true;
}

bool
qm__check_probes(xmlNode *cib, const char *id, bool *ret_done, GError **error)
{
    const qm_expected_probe sight = {.id = id};

    return qm__check_expected(cib, &sight, ret_done, error);
}

bool
qm__await_expected(const qm_op_context *ctx, const qm_expected_probe *sight,
                   int64_t deadline, GError **error)
{
    bool done = false;

    do {
        g_autoptr(xmlDoc) doc = NULL;
        xmlNode *root;

        if (!qm__cib_load(qm__op_deadline(ctx), &doc, &root, error) ||
            !qm__check_expected(root, sight, &done, error))
            return false;
    } while (!done && !qm__passed(deadline) && poll(NULL, 0, LOOK_MS) == 0);
    if (!done)
        g_set_error(error, QM_ERROR, QM_ERROR_TIMEOUT,
                    "timed out waiting for all nodes to probe %s", sight->id);
    else if (sight->node != NULL) /* if this fails, quickmigd does it later */
        (void) qm__probe_duplicates_remove(qm__op_deadline(ctx), NULL);
    return done;
}

bool
qm__await_probes(const qm_op_context *ctx, const char *id, int64_t deadline,
                 GError **error)
{
    const qm_expected_probe sight = {.id = id};

    return qm__await_expected(ctx, &sight, deadline, error);
}

/* --- waiting ------------------------------------------------------------- */

/* 1: it is there.  0: not yet.  -1: it will not be. */
static int
judge(const qm_placement *at, qm_await what, const char *id, GError **error)
{
    unsigned n = at->nodes != NULL ? g_strv_length(at->nodes) : 0;

    if (what == QM_AWAIT_STOPPED)
        return !at->found || (n == 0 && at->pending == NULL) ? 1
               : at->blocked                                 ? -1
                                                             : 0;
    if (at->found && n == 1 && at->pending == NULL && !at->failed)
        return 1;
    if (at->found && (at->blocked || (at->failed && at->pending == NULL))) {
        g_set_error(error, QM_ERROR, QM_ERROR_IO,
                    "%s has failed to start; crm_mon -1rf shows why", id);
        return -1;
    }
    return 0;
}

bool
qm__await_resource(const char *id, qm_await what, int64_t deadline,
                   char **ret_node, GError **error)
{
    int result = 0;

    do {
        qm_placement at = {0};
        qm_place place = {0};

        if (!qm__placement_poll(id, "", &at, &place, error))
            return false;
        result = judge(&at, what, id, error);
        if (result > 0 && what == QM_AWAIT_STARTED && ret_node != NULL)
            *ret_node = g_strdup(at.nodes[0]);
        qm__placement_clear_look(&at);
    } while (result == 0 && !qm__passed(deadline) &&
             poll(NULL, 0, LOOK_MS) == 0);
    if (result == 0)
        g_set_error(error, QM_ERROR, QM_ERROR_TIMEOUT,
                    "%s has not %s in time; see crm_mon -1rf", id,
                    what == QM_AWAIT_STARTED ? "started" : "stopped");
    else if (result < 0 && error != NULL && *error == NULL)
        g_set_error(error, QM_ERROR, QM_ERROR_IO,
                    "%s is blocked; crm_mon -1rf shows why", id);
    return result > 0;
}
