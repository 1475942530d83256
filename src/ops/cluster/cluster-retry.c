/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The cluster accepts no change during a DC election, a busy node answers late,
 * and Ctrl-C also kills the Pacemaker tool that we wait for.  Aborting then
 * would leave a constraint behind, or remove one during a migration.
 */
#include "config.h"
#include <poll.h>
#include <string.h>
#include "base/timeouts.h"
#include "cluster-retry.h"
#include "pacemaker/cib.h"
#include "pacemaker/rest.h"
#include "pacemaker/change.h"

#define CALL    (20 * QM_S)
#define SILENCE (10 * QM_S) /* of a cluster that is there */
#define LOOK_MS 700

/* Is it worth another try?  @until: 0 as long as there was an answer. */
static bool
may_ask_again(int64_t *until, const GError *why)
{
    if (*until == 0)
        *until = qm__deadline_in(SILENCE);
    if (g_error_matches(why, QM_ERROR, QM_ERROR_NOT_FOUND) ||
        qm__passed(*until))
        return false;
    (void) poll(NULL, 0, LOOK_MS); /* a sleep: no descriptors */
    return true;
}

bool
qm__placement_poll(const char *resource, const char *node,
                   qm_placement *ret_placement, qm_place *ret_place,
                   GError **error)
{
    int64_t until = 0;

    for (;;) {
        g_autoptr(GError) why = NULL;

        if (qm__placement_look(resource, node, qm__deadline_in(CALL),
                               ret_placement, ret_place, &why))
            return true;
        if (may_ask_again(&until, why))
            continue;
        return qm__propagate(error, &why);
    }
}

/* --- idle ----------------------------------------------------------------- */

static bool
may_wait(const qm_op_context *ctx, int64_t deadline, GError **error)
{
    if (qm__op_cancelled(ctx))
        return qm__fail(error, QM_ERROR_CANCELLED, "interrupted");
    if (qm__remaining(deadline) >= LOOK_MS * QM_MS)
        return true;
    return qm__fail(
        error, QM_ERROR_TIMEOUT,
        "timed out waiting for the cluster to become idle; see crm_mon -1rf");
}

bool
qm__await_idle(const qm_op_context *ctx, int64_t deadline, GError **error)
{
    int64_t until = 0;
    bool rest = false;

    for (;;) {
        g_autoptr(GError) why = NULL;

        if (qm__cluster_rests(NULL, deadline, &rest, &why)) {
            until = 0;
            if (rest)
                return true;
            if (!may_wait(ctx, deadline, error))
                return false;
            qm__cluster_await_news(deadline - LOOK_MS * QM_MS);
        } else if (!may_wait(ctx, deadline, error)) {
            return false;
        } else if (!may_ask_again(&until, why)) {
            return qm__propagate(error, &why);
        }
    }
}

/* --- constraints --------------------------------------------------------- */

static bool
withdraw_all(const GPtrArray *resources, const char *from, const char *to,
             int64_t deadline, GError **error)
{
    g_autoptr(GPtrArray) ids = g_ptr_array_new_with_free_func(g_free);
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__cib_load(deadline, &cib, error))
        return false;
    QM_EACH_IN (const char, resource, resources) {
        g_autoptr(GPtrArray) found = qm__placement_of_cib(cib, resource, from);

        QM_EACH_IN (const qm_constraint, c, found)
            if (!c->ban && (to == NULL || strcmp(c->node, to) == 0))
                g_ptr_array_add(ids, g_strdup(c->id));
    }
    return qm__cib_remove_all("/cib/configuration/constraints/*", "@id", ids,
                              deadline, error);
}

bool
qm__withdraw_moves(const qm_op_context *ctx, const GPtrArray *resources,
                   const char *from, const char *to, int64_t deadline,
                   GError **error)
{
    while (resources->len > 0) {
        g_autoptr(GError) why = NULL;

        if (withdraw_all(resources, from, to, deadline, &why))
            break;
        if (qm__remaining(deadline) < LOOK_MS * QM_MS || qm__op_abandoned(ctx))
            return qm__propagate(error, &why);
        (void) poll(NULL, 0, LOOK_MS); /* a sleep: no descriptors */
    }
    return true;
}
