/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Every change of placement is simulated twice: with the whole command before
 * anything is touched, and again right before it is made, since a pre-copy can
 * take minutes.
 */
#include "config.h"
#include <string.h>
#include "pacemaker/change.h"
#include "pacemaker/cib.h"
#include "pacemaker/cluster.h"
#include "pacemaker/edit/draft.h"
#include "pacemaker/quorum.h"
#include "planning.h"
#include "reboots.h"

#define CALL (20 * QM_S)
#define LOCK (120 * QM_S)

bool
qm__planner_query(const qm_op_context *ctx, bool rated, qm_planner **ret,
                  GError **error)
{
    int64_t deadline = MAX(qm__op_deadline(ctx), qm__deadline_in(CALL));
    g_autoptr(qm_given) given = NULL;
    g_autoptr(qm_cib) cib = NULL;

    qm__read_cache_renew();
    if (!(rated ? qm__cluster_given(NULL, deadline, &cib, &given, error)
                : qm__cib_snapshot(deadline, &cib, error)) ||
        !qm__planner_new(cib, ret, error))
        return false;
    if (rated)
        qm__planner_rate(*ret, given);
    return true;
}

void
qm__planner_query_quorum(const qm_op_context *ctx, qm_planner *p)
{
    g_autoptr(GError) why = NULL;

    if (!qm__quorum_needs(qm__op_deadline(ctx), &p->quorum, &why))
        qm__op_warn(ctx, "a loss of quorum is not considered: %s",
                    why->message);
}

/* A read-only or full /run must not prevent an evacuation. */
bool
qm__placement_lock(qm_lock **ret, GError **error)
{
    g_autofree char *path =
        g_build_filename(qm__run_dir(), "placement.lock", NULL);
    g_autoptr(GError) why = NULL;

    *ret = NULL;
    if (!qm__runtime_prepare(NULL, NULL) ||
        qm__lock_take(path, "the placement of VMs", qm__deadline_in(LOCK), ret,
                      &why) ||
        !g_error_matches(why, QM_ERROR, QM_ERROR_BUSY))
        return true;
    return qm__propagate(error, &why);
}

bool
qm__effects_accept(const GPtrArray *effects, bool force, const char *what,
                   GError **error)
{
    g_autofree char *harm = qm__effects_harm(effects);

    return harm == NULL || force ||
           qm__refuse(error, "%s: %s; use --force to accept that", what, harm);
}

static bool
harms(const GPtrArray *effects, const char *resource)
{
    QM_EACH_IN (const qm_effect, e, effects)
        if (e->impact == QM_IMPACT_HARMFUL &&
            strcmp(e->resource, resource) == 0)
            return true;
    return false;
}

bool
qm__effects_recheck(const GPtrArray *effects, const GPtrArray *accepted,
                    const char *what, GError **error)
{
    g_autoptr(GPtrArray) added = g_ptr_array_new();
    g_autofree char *harm = NULL;

    QM_EACH_IN (qm_effect, e, effects)
        if (!harms(accepted, e->resource))
            g_ptr_array_add(added, e);
    harm = qm__effects_harm(added);
    return harm == NULL ||
           qm__refuse(error, "%s: the cluster has changed, and now %s", what,
                      harm);
}

bool
qm__effects_confirm(const qm_op_context *ctx, const GPtrArray *effects,
                    GError **error)
{
    qm__effects_announce(ctx, effects, false);
    return qm__effects_count(effects, QM_IMPACT_HARMFUL) == 0 ||
           qm__op_confirm(ctx, "Proceed?") != QM_ANSWER_NO ||
           qm__refuse(error, "not confirmed");
}

bool
qm__approve_power(const qm_op_context *ctx, const char *vm, bool start,
                  bool stop, bool force, bool dry_run, GError **error)
{
    g_autofree char *what = g_strdup_printf("%s is left as it is", vm);
    g_autoptr(qm_planner) p = NULL;
    g_autoptr(GPtrArray) effects = NULL;
    g_autoptr(GError) why = NULL;

    if (qm__planner_query(ctx, false, &p, &why) &&
        qm__plan_power(p, vm, start, stop, &effects, &why)) {
        qm__effects_find_reboots(ctx, effects, false);
        if (!qm__effects_accept(effects, force, what, error))
            return false;
        if (dry_run)
            qm__effects_announce(ctx, effects, true);
        return dry_run || qm__effects_confirm(ctx, effects, error);
    }
    if (why->code == QM_ERROR_REFUSED && !force)
        return qm__refuse(error, "%s: %s", what, why->message);
    /* A VM must be stoppable and startable whatever else is broken. */
    qm__op_warn(ctx, "the effects on other VMs are not known: %s",
                why->message);
    return true;
}

void
qm__effects_announce(const qm_op_context *ctx, const GPtrArray *effects,
                     bool dry_run)
{
    QM_EACH_IN (const qm_effect, e, effects) {
        g_autofree char *text =
            dry_run ? qm__effect_text(e) : qm__effect_announcement(e);

        if (e->impact == QM_IMPACT_HARMFUL || e->reboot != NULL)
            qm__op_warn(ctx, "%s", text);
        else if (e->impact == QM_IMPACT_SIDE ||
                 (e->kind == QM_EFFECT_MOVE && !e->fence))
            qm__op_progress(ctx, "%s", text);
    }
}

bool
qm__plan_apply(const qm_planner *p, const qm_node_plan *plan,
               const char *standby, GError **error)
{
    g_autoptr(qm_draft) d = qm__draft_new(p->cib);
    bool pinned = false;

    QM_EACH_ITEM (const qm_planned_move, m, plan->moves) {
        if (m->pinned)
            qm__draft_move(d, QM_MOVE_PREFIX, m->resource, m->to);
        pinned = pinned || m->pinned;
    }
    if (standby != NULL &&
        !qm__cib_bool(qm__cib_transient(p->cib, standby, "standby"), true) &&
        !qm__node_end_transient_standby(standby, qm__deadline_in(CALL), error))
        return false;
    if (!pinned)
        return standby == NULL || qm__node_set_standby(standby, true, error);
    if (standby != NULL)
        qm__draft_standby(d, standby, true);
    return qm__draft_commit(d, error);
}
