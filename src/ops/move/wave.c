/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Each update of the CIB is simulated as it will be made, and fails if the
 * configuration has changed since.  So commands on different nodes cannot
 * combine into something that neither has checked.
 */
#include "config.h"
#include "move-constraints.h"
#include "move-guard.h"
#include "ops/cluster/cluster-retry.h"
#include "ops/plan/planning.h"
#include "pacemaker/cib.h"
#include "wave.h"

#define CALL  (20 * QM_S)
#define TRIES 10

/* quickmig's other attributes change with each move, and exclude no node. */
static char *
conditions_of(const qm_cib *cib)
{
    GString *text = g_string_new(NULL);

    QM_EACH (n, cib->states) {
        g_string_append_printf(text, "%s %d\n", n->name, n->online);
        QM_EACH (a, n->attributes)
            if (!g_str_has_prefix(a->name, "quickmig-") ||
                g_str_has_prefix(a->name, QM_TOLD_REASON))
                g_string_append_printf(text, "%s=%s\n", a->name, a->value);
    }
    return g_string_free(text, FALSE);
}

static void
add_query(GArray *moves, const char *vm, const char *node)
{
    const qm_move_query query = {.vm = vm, .node = node};

    g_array_append_val(moves, query);
}

/* A drain's only change since its plan is its record.  Each wave is still
 * simulated before it is committed. */
static bool
is_as_planned(const qm_waves *w, const qm_cib *cib)
{
    const qm_cib *then =
        g_array_index(w->movers, qm_mover, 0).request->planned_on;
    g_autofree char *conditions = then != NULL ? conditions_of(then) : NULL;

    return qm__same(conditions, w->conditions) && cib->epoch <= then->epoch + 1;
}

bool
qm__waves_are_plain(qm_waves *w)
{
    g_autoptr(GArray) moves = g_array_new(FALSE, FALSE, sizeof(qm_move_query));
    g_autofree char *before = g_steal_pointer(&w->conditions);
    g_autoptr(qm_planner) p = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__cib_snapshot(qm__deadline_in(CALL), &cib, NULL))
        return false;
    w->conditions = conditions_of(cib);
    if (cib->epoch == w->epoch && qm__same(before, w->conditions))
        return w->plain;
    w->epoch = cib->epoch;
    w->plain = before == NULL && is_as_planned(w, cib);
    w->updates = w->plain ? -1 : cib->updates;
    if (w->plain)
        return true;
    QM_EACH_ITEM (const qm_mover, v, w->movers) {
        if (v->request->node == NULL)
            return false;
        if (v->stage == QM_STAGE_QUEUED)
            add_query(moves, v->target->resource, v->request->node);
    }
    w->plain =
        qm__moves_are_obvious(cib, moves, NULL) ||
        (qm__planner_new(cib, &p, NULL) && qm__plan_is_plain(p, moves, NULL));
    return w->plain;
}

/* --- removing constraints ------------------------------------------------ */

static bool
is_releasable(const qm_mover *v)
{
    return v->stage == QM_STAGE_ENDED && v->constrained;
}

static GPtrArray *
list_releasable(const qm_waves *w)
{
    GPtrArray *ids = g_ptr_array_new();

    QM_EACH_ITEM (qm_mover, v, w->movers)
        if (is_releasable(v))
            g_ptr_array_add(ids, v->job.resource);
    return ids;
}

/* Somebody may have replaced a constraint with one of their own. */
static void
forget_replaced(qm_waves *w, const qm_cib *cib)
{
    QM_EACH_ITEM (qm_mover, v, w->movers) {
        g_autofree char *id = NULL;

        if (!is_releasable(v))
            continue;
        id = g_strconcat(QM_MOVE_PREFIX, v->job.resource, NULL);
        v->constrained = false;
        QM_EACH (c, cib->constraints)
            v->constrained |=
                qm__same(c->id, id) && qm__same(c->node, v->job.target_name);
    }
}

/* Together with the others that have the same destination. */
static void
release_with(qm_waves *w, const qm_mover *first, const GPtrArray *kept)
{
    g_autoptr(GPtrArray) ids = g_ptr_array_new();

    QM_EACH_ITEM (qm_mover, v, w->movers) {
        if (!is_releasable(v) || v->job.target != first->job.target)
            continue;
        v->constrained = false;
        if (!qm__ids_contain(kept, v->job.resource))
            g_ptr_array_add(ids, v->job.resource);
    }
    qm__moves_withdraw(w->ctx, ids, first->job.target_name);
}

void
qm__waves_release(qm_waves *w)
{
    g_autoptr(qm_read_cache) cache = qm__read_cache_begin();
    g_autoptr(GPtrArray) ids = list_releasable(w);
    g_autoptr(GPtrArray) kept = NULL;

    QM_EACH_ITEM (const qm_mover, v, w->movers) {
        if (!is_releasable(v))
            continue;
        if (kept == NULL)
            kept = qm__moves_to_keep(w->ctx, ids, v->request->draining);
        release_with(w, v, kept);
    }
}

/* --- adding them --------------------------------------------------------- */

/* CONFLICT: try again. */
static bool
check(qm_waves *w, const qm_cib *cib, GPtrArray *wave,
      const GPtrArray *released, GError **error)
{
    g_autoptr(GArray) moves = g_array_new(FALSE, FALSE, sizeof(qm_move_query));
    g_autoptr(qm_planner) p = NULL;

    if (w->plain && wave->len == w->movers->len && cib->epoch == w->epoch &&
        cib->updates == w->updates)
        return true;
    QM_EACH_IN (const qm_mover, v, wave)
        add_query(moves, v->job.resource, v->job.target_name);
    if (qm__moves_are_obvious(cib, moves, released))
        return true;
    if (!qm__planner_new(cib, &p, error))
        return false;
    if (qm__plan_is_plain(p, moves, released))
        return true;
    if (released->len > 0) {
        qm__waves_release(w);
        return qm__fail(error, QM_ERROR_CONFLICT,
                        "the cluster's configuration keeps changing");
    }
    g_ptr_array_set_size(wave, 1);
    return qm__move_recheck(wave->pdata[0], p, error);
}

static bool
try_commit(qm_waves *w, GPtrArray *wave, GError **error)
{
    g_autoptr(GPtrArray) released = NULL;
    g_autoptr(qm_cib) cib = NULL;
    g_autoptr(qm_draft) d = NULL;

    if (!qm__draft_load(qm__deadline_in(CALL), &cib, &d, error))
        return false;
    forget_replaced(w, cib);
    released = list_releasable(w);
    if (!check(w, cib, wave, released, error))
        return false;
    if (qm__op_cancelled(w->ctx))
        return qm__fail(error, QM_ERROR_CANCELLED, "interrupted");
    QM_EACH_IN (const char, id, released)
        qm__draft_release(d, id);
    QM_EACH_IN (qm_mover, v, wave) {
        if (!qm__mover_hand_over(v, error))
            return false;
        qm__draft_move(d, QM_MOVE_PREFIX, v->job.resource, v->job.target_name);
    }
    if (!qm__draft_commit_if(d, cib->epoch, error))
        return false;
    QM_EACH_ITEM (qm_mover, v, w->movers)
        v->constrained &= !is_releasable(v);
    w->epoch += w->epoch == cib->epoch;
    w->updates = -1;
    return true;
}

bool
qm__wave_commit(qm_waves *w, GPtrArray *wave, GError **error)
{
    g_autoptr(qm_lock) lock = NULL;

    if (!qm__placement_lock(&lock, error))
        return false;
    for (unsigned i = 1;; i++) {
        g_autoptr(GError) why = NULL;

        if (try_commit(w, wave, &why))
            return true;
        if (i == TRIES || !g_error_matches(why, QM_ERROR, QM_ERROR_CONFLICT))
            return qm__propagate(error, &why);
    }
}
