/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * When migrate_to fails, Pacemaker knows only that much: it stops the VM on
 * both nodes and starts it again.  For a guest that runs undisturbed that is
 * the worst that can happen to it in a planned move.  What helps:
 *
 * 1. The wish goes: the constraint of the move is cleared, or Pacemaker would
 *    ask again at once.
 * 2. Pacemaker's controller on this node is told to forget the resource's
 *    history here ("refresh").  While an action of the resource is running it
 *    marks that action's history for deletion, and deletes it when the action
 *    has ended.  So the failure that follows is never recorded; instead the
 *    resource is probed, found running, and monitored again.
 * 3. That forgets, too, how the VM came here.  Where it was moved here, the
 *    node that it came from still says so in its history, and Pacemaker, which
 *    does not find the other half any more, would take that for a move cut off
 *    and restart the VM.  So that node's history of the resource is forgotten
 *    as well, and first.
 * 4. Only then may migrate_to end.  The controller answers requests of one
 *    connection in their order: its answer to a question asked after the
 *    refresh says that the refresh is in.  Nothing shorter would do: a
 *    migrate_to that ends first has failed, and a refresh that comes late
 *    stops nothing.  (The probe itself cannot be waited for: it is made when
 *    migrate_to has ended.)
 *
 * Not while this node shuts down: Pacemaker would leave with the VM running.
 * Not after the commit: the probe would say "not running", and a start could
 * follow here while the other node has the VM.  Not for ever: a reason that
 * no constraint stands for (standby, a score, utilization) is still there
 * afterwards, and asks again.  Unless somebody cancelled the move, that is
 * settled once in a while only; else the VM is stopped here and started
 * elsewhere, as Pacemaker wants it.
 */
#include "config.h"
#include <inttypes.h>
#include "base/crash.h"
#include "base/fail.h"
#include "internal.h"
#include "placement.h"
#include "base/runtime.h"
#include "settle.h"
#include "base/timeouts.h"

#define ONCE_IN (300 * QM_S) /* without a constraint */
#define RETRY   (200 * QM_MS)
#define FORGET  (2 * QM_S) /* for another node to forget it */
#define LOOK    (20 * QM_MS)
#define SETTLED "settled" /* note: when the last failed move was */

bool
qm__settle_again(int64_t age)
{
    return age >= ONCE_IN;
}

/* --- refresh ------------------------------------------------------------- */

static bool
ask_for_refresh(const char *node, const char *resource, int64_t deadline,
                GError **error)
{
    const char *request[] = {"refresh", node, resource, NULL};

    return qm__library_call(request, NULL, "refresh the resource", deadline,
                            NULL, error);
}

/* --- the wish ------------------------------------------------------------ */

static bool
clear_all(const GPtrArray *constraints, int64_t deadline, GError **error)
{
    QM_EACH_IN (const qm_constraint, c, constraints)
        if (!qm__placement_clear(c, deadline, error))
            return false;
    return true;
}

/* May it be settled?  Notes that it is.  @asked_for: by people, who do not ask
 * for the same move for ever. */
static bool
may_settle(const uint8_t *uuid, bool asked_for, GError **error)
{
    int64_t age = qm__note_age(uuid, SETTLED);

    if (!asked_for && !qm__settle_again(age))
        return qm__fail(
            error, QM_ERROR_REFUSED,
            "a move failed %" PRIi64
            " s ago, and Pacemaker would retry it: standby, scores or "
            "utilization place the VM on another node",
            age / QM_S);
    return qm__note_stamp(uuid, SETTLED, error);
}

/* The CIB has no master while the cluster elects a new coordinator, which is
 * what happens when a move's target dies: so more than once. */
static bool
clear_wish(const uint8_t *uuid, const char *resource, const char *self,
           bool cancelled, int64_t deadline, char **ret_text, GError **error)
{
    g_autoptr(qm_cib) cib = NULL;
    g_autoptr(GPtrArray) constraints = NULL;
    g_autoptr(GString) text = g_string_new(NULL);
    g_autoptr(GError) why = NULL;

    if (!qm__cib_load(deadline, &cib, error))
        return false;
    constraints = qm__placement_of_cib(cib, resource, self);
    if (!may_settle(uuid, cancelled || constraints->len > 0, error))
        return false;
    while (!clear_all(constraints, deadline, &why)) {
        if (qm__remaining(deadline) < RETRY)
            return qm__propagate(error, &why);
        g_clear_error(&why);
        g_usleep(RETRY);
    }
    for (guint i = 0; i < constraints->len; i++) {
        const qm_constraint *c = constraints->pdata[i];

        g_string_append_printf(text, "%s%s", i > 0 ? ", " : "", c->id);
    }
    *ret_text = g_string_free(g_steal_pointer(&text), FALSE);
    return true;
}

/* A node that does not answer is about to be fenced, and its history goes with
 * it.  So this is no reason to give up: the worst is a restart. */
static void
forget_arrival(const char *self, const char *resource, int64_t deadline)
{
    g_auto(GStrv) nodes = NULL;
    int64_t until = MIN(deadline, qm__deadline_in(FORGET));

    if (!qm__placement_arrivals(resource, self, until, &nodes, NULL))
        return;
    QM_EACH_STRING (node, nodes)
        (void) ask_for_refresh(node, resource, until, NULL);
    /* Until the configuration that the coordinator works with says so. */
    while (nodes[0] != NULL && !qm__passed(until)) {
        g_usleep(LOOK);
        g_clear_pointer(&nodes, g_strfreev);
        if (!qm__placement_arrivals(resource, self, until, &nodes, NULL))
            return;
    }
}

bool
qm__settle_move(qm_cluster *c, const uint8_t *uuid, const char *resource,
                qm_move_abort end, int64_t deadline, char **ret_text,
                GError **error)
{
    const char *self = qm__cluster_self(c)->name;
    g_autofree char *cleared = NULL;
    bool leaving;

    if (!qm__cluster_shutting_down(c, deadline, &leaving, error))
        return false;
    if (leaving)
        return qm__fail(error, QM_ERROR_REFUSED, "this node is shutting down");
    if (end == QM_MOVE_GAVE_WAY)
        cleared = g_strdup("");
    else if (!clear_wish(uuid, resource, self, end == QM_MOVE_WAS_CANCELLED,
                         deadline, &cleared, error))
        return false;
    QM_CRASH_POINT("wish-cleared");
    forget_arrival(self, resource, deadline);
    if (!ask_for_refresh(self, resource, deadline, error))
        return false;
    QM_CRASH_POINT("refreshed");
    *ret_text = g_strdup_printf("the VM stays: Pacemaker probes it again; %s%s",
                                *cleared != '\0' ? "removed constraint "
                                                 : "no constraint to remove",
                                cleared);
    return true;
}
