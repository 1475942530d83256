/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Plans a drain and its reverse.
 *
 * Parallel migrations finish in any order, and simulating each order would take
 * too long.  So only VMs that no constraint connects are moved on their own:
 * for them the order does not matter.  VMs that depend on each other move in
 * one transition, in which Pacemaker orders them itself.
 */
#include "config.h"
#include <string.h>
#include "planner-internal.h"

#define SEARCHES 4 /* for destinations without side effects */
/* More than quickmig-rating-RES, less than an administrator's usual scores. */
#define HINT 2

typedef struct {
    const qm_planner *p;
    const char *node;
    GPtrArray *vms;  /* char *: those that are to move */
    GPtrArray *kept; /* char *: those whose constraints are still there */
    qm_intent intent;
} job;

static void
clear_job(job *j)
{
    g_ptr_array_unref(j->vms);
    g_ptr_array_unref(j->kept);
}

G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(job, clear_job)

static void
clear_move(gpointer p)
{
    g_free(((qm_planned_move *) p)->resource);
    g_free(((qm_planned_move *) p)->to);
}

const qm_planned_move *
qm__node_plan_find(const qm_node_plan *plan, const char *vm)
{
    QM_EACH_ITEM (const qm_planned_move, m, plan->moves)
        if (strcmp(m->resource, vm) == 0)
            return m;
    return NULL;
}

void
qm__node_plan_clear(qm_node_plan *plan)
{
    g_clear_pointer(&plan->moves, g_array_unref);
    g_clear_pointer(&plan->effects, g_ptr_array_unref);
}

static unsigned
count(const qm_simulation *s, qm_impact impact)
{
    return qm__effects_count(qm__simulation_effects(s), impact);
}

static bool
is_independent(const job *j, const char *vm)
{
    QM_EACH_IN (const char, other, j->vms)
        if (strcmp(other, vm) != 0 && qm__related(j->p->related, other, vm))
            return false;
    return true;
}

/* Moved on its own, a VM could push that resource to the node that it leaves.
 */
static bool
displaces(const qm_simulation *trial, const char *node)
{
    QM_EACH_IN (const qm_effect, e, qm__simulation_effects(trial))
        if (e->impact != QM_IMPACT_EXPECTED && g_strcmp0(e->node, node) == 0)
            return true;
    return false;
}

/* The moves in @trial, in which all VMs move at once.  @movable: see
 * qm__plan_drain(). */
static GArray *
moves_of(const job *j, const qm_simulation *trial, const GPtrArray *movable,
         bool pin)
{
    GArray *moves = qm__items_new(sizeof(qm_planned_move), clear_move);

    QM_EACH_IN (const char, vm, j->vms) {
        const qm_effect *e =
            qm__effects_last(qm__simulation_effects(trial), vm);
        qm_planned_move m = {.resource = g_strdup(vm),
                             .to = e != NULL ? g_strdup(e->to) : NULL};

        m.alone = m.to != NULL && e->kind == QM_EFFECT_MIGRATE &&
                  qm__ids_contain(movable, vm) && is_independent(j, vm) &&
                  !displaces(trial, m.to);
        m.pinned = pin && m.to != NULL && !m.alone;
        g_array_append_val(moves, m);
    }
    return moves;
}

/* Adds the constraints of the moves that are @alone, or else pinned.  Returns
 * their VMs. */
static GPtrArray *
constrain(qm_simulation *s, const GArray *moves, bool alone)
{
    GPtrArray *vms = g_ptr_array_new();

    QM_EACH_ITEM (const qm_planned_move, m, moves) {
        if (alone ? !m->alone : !m->pinned)
            continue;
        qm__simulation_move(s, m->resource, m->to);
        g_ptr_array_add(vms, m->resource);
    }
    return vms;
}

/* Constraints, migrations, and the removal of the constraints. */
static bool
migrate(job *j, qm_simulation **s, const GArray *moves, bool alone,
        GError **error)
{
    g_autoptr(GPtrArray) vms = constrain(*s, moves, alone);
    bool done;

    return vms->len == 0 ||
           (qm__simulation_step(*s, error) &&
            qm__planner_try_release(s, vms, &done, error) &&
            (done || qm__planner_release(s, vms, j->kept, error)));
}

/* --- drain: destinations ------------------------------------------------- */

/* The node in standby, with our preferences as hints. */
static qm_simulation *
hinted(const job *j)
{
    qm_simulation *s = qm__simulation_copy(j->p->base);

    qm__simulation_standby(s, j->node, true);
    QM_EACH_IN (const char, vm, j->vms) {
        const char *next = qm__spread_next(j->p->spread, vm);

        /* Then resources that may stay get their capacity first. */
        qm__simulation_score(s, vm, j->node, QM_SCORE_BAN);
        if (next != NULL)
            qm__simulation_score(s, vm, next, HINT);
        QM_EACH_STRING (node, qm__told_nodes(j->p->told))
            if (qm__planner_unfit(j->p, vm, node) != NULL)
                qm__simulation_score(s, vm, node, QM_SCORE_BAN);
    }
    return s;
}

/* The VM that displaces the resource of @e in @trial: one that is connected to
 * it, else the last one to take capacity on its node.  NULL: none. */
static const char *
intruder(const job *j, const qm_simulation *trial, const qm_effect *e,
         const GPtrArray *handled)
{
    const char *last = NULL;

    QM_EACH_IN (const char, vm, j->vms) {
        if (!qm__simulation_runs_on(trial, vm, e->node) ||
            qm__ids_contain(handled, vm))
            continue;
        if (qm__related(j->p->related, vm, e->resource))
            return vm;
        last = vm;
    }
    return qm__capacity_is_counted(j->p->spread->c) ? last : NULL;
}

/* Changes @next so that it may avoid the unwanted effects of @trial: a VM that
 * found no node chooses first, and one that displaced a resource is banned from
 * its node.  False: there is nothing to try. */
static bool
refine(const job *j, const qm_simulation *trial, qm_simulation *next)
{
    g_autoptr(GPtrArray) handled = g_ptr_array_new();

    QM_EACH_IN (const qm_effect, e, qm__simulation_effects(trial)) {
        bool homeless = qm__ids_contain(j->vms, e->resource);
        const char *vm = NULL;

        if (e->impact != QM_IMPACT_EXPECTED)
            vm = homeless ? e->resource : intruder(j, trial, e, handled);
        if (vm == NULL)
            continue;
        if (homeless)
            qm__simulation_set_meta(next, vm, "priority", "INFINITY");
        else
            qm__simulation_score(next, vm, e->node, QM_SCORE_BAN);
        g_ptr_array_add(handled, (gpointer) vm);
    }
    return handled->len > 0;
}

static bool
is_better(const qm_simulation *a, const qm_simulation *b)
{
    if (count(a, QM_IMPACT_HARMFUL) != count(b, QM_IMPACT_HARMFUL))
        return count(a, QM_IMPACT_HARMFUL) < count(b, QM_IMPACT_HARMFUL);
    return count(a, QM_IMPACT_SIDE) < count(b, QM_IMPACT_SIDE);
}

/* Lets the scheduler choose.  @ret: its best transition. */
static bool
search(const job *j, qm_simulation **ret, GError **error)
{
    g_autoptr(qm_simulation) question = hinted(j);
    g_autoptr(qm_simulation) best = NULL;
    bool more = true;

    for (unsigned i = 0; i < SEARCHES && more; i++) {
        g_autoptr(qm_simulation) trial = qm__simulation_copy(question);

        if (j->vms->len > 0 && !qm__simulation_step(trial, error))
            return false;
        qm__impact_assess(j->p, trial, &j->intent);
        more = refine(j, trial, question);
        if (best != NULL && !is_better(trial, best))
            break;
        qm__simulation_free(best);
        best = g_steal_pointer(&trial);
    }
    *ret = g_steal_pointer(&best);
    return true;
}

/* --- drain: the steps ---------------------------------------------------- */

static void
assess_drain(const job *j, qm_simulation *s)
{
    QM_EACH_IN (const qm_primitive, r, qm__simulation_primitives(s)) {
        qm_effect *e;

        if (r->fence || !qm__simulation_runs_on(s, r->id, j->node))
            continue;
        e = qm__simulation_add_stay(s, r->id, NULL);
        g_free(e->node); /* of a clone, it may be another one */
        e->node = g_strdup(j->node);
    }
    qm__impact_assess(j->p, s, &j->intent);
    QM_EACH_IN (const char, vm, j->vms)
        qm__impact_check_destination(j->p, s, vm);
}

/* A move's constraint does not outweigh an infinite preference for the node,
 * the VM's own or a colocated resource's.  Standby does, so such a VM is left
 * to that. */
static bool
migrate_alone(job *j, GArray *moves, qm_simulation **ret, GError **error)
{
    for (;;) {
        g_autoptr(qm_simulation) s = qm__simulation_copy(j->p->base);
        bool stayed = false;

        g_ptr_array_set_size(j->kept, 0);
        if (!migrate(j, &s, moves, true, error))
            return false;
        QM_EACH_ITEM (qm_planned_move, m, moves)
            if (m->alone && qm__simulation_runs_on(s, m->resource, j->node)) {
                m->alone = false;
                m->pinned = stayed = true;
            }
        if (!stayed) {
            *ret = g_steal_pointer(&s);
            return true;
        }
    }
}

static bool
drain(job *j, GArray *moves, const GPtrArray *moved, qm_simulation **ret,
      GError **error)
{
    g_autoptr(qm_simulation) s = NULL;
    g_autoptr(GPtrArray) pinned = NULL;
    bool done;

    if (!migrate_alone(j, moves, &s, error))
        return false;
    qm__simulation_standby(s, j->node, true);
    pinned = constrain(s, moves, false);
    g_ptr_array_extend(pinned, j->kept, NULL, NULL);
    if (moved != NULL)
        g_ptr_array_extend(pinned, (GPtrArray *) moved, NULL, NULL);
    if (!qm__simulation_step(s, error) ||
        !qm__planner_try_release(&s, pinned, &done, error))
        return false;
    if (!done)
        qm__simulation_release(s, pinned);
    if (!done && pinned->len > 0 && !qm__simulation_run(s, error))
        return false;
    assess_drain(j, s);
    *ret = g_steal_pointer(&s);
    return true;
}

/* Where our own destinations do harm, Pacemaker's may not.  @ret NULL: they do.
 */
static bool
try_standby(const job *j, qm_simulation **ret, GError **error)
{
    g_autoptr(qm_simulation) s = qm__simulation_copy(j->p->base);

    qm__simulation_standby(s, j->node, true);
    if (!qm__simulation_step(s, error))
        return false;
    assess_drain(j, s);
    *ret = count(s, QM_IMPACT_HARMFUL) == 0 ? g_steal_pointer(&s) : NULL;
    return true;
}

static void
find_vms(job *j)
{
    QM_EACH_IN (const qm_primitive, r, qm__simulation_primitives(j->p->base))
        if (r->ours && !r->clone &&
            qm__simulation_runs_on(j->p->base, r->id, j->node))
            g_ptr_array_add(j->vms, r->id);
}

bool
qm__plan_drain(const qm_planner *p, const char *node, const GPtrArray *movable,
               const GPtrArray *moved, qm_node_plan *ret, GError **error)
{
    g_auto(job) j = {p, node, g_ptr_array_new(), g_ptr_array_new(), {0}};
    g_autoptr(qm_simulation) trial = NULL;
    g_autoptr(qm_simulation) s = NULL;
    g_autoptr(qm_simulation) plain = NULL;
    g_autoptr(qm_simulation) other = NULL;
    g_autoptr(GArray) moves = NULL;
    g_autoptr(GArray) unpinned = NULL;
    bool use_other;

    j.intent = (qm_intent){.vms = j.vms, .from = node, .vacated = true};
    find_vms(&j);
    if (!search(&j, &trial, error))
        return false;
    moves = moves_of(&j, trial, movable, true);
    if (!drain(&j, moves, moved, &s, error) ||
        (count(s, QM_IMPACT_HARMFUL) > 0 && j.vms->len > 0 &&
         !try_standby(&j, &plain, error)))
        return false;
    if (plain != NULL) {
        unpinned = moves_of(&j, plain, NULL, false);
        if (!drain(&j, unpinned, moved, &other, error))
            return false;
    }
    use_other = other != NULL && count(other, QM_IMPACT_HARMFUL) == 0;
    ret->effects = qm__planner_result(p, use_other ? other : s);
    ret->moves = g_array_ref(use_other ? unpinned : moves);
    return true;
}

/* Resources that were stopped on purpose in the meantime do not count. */
GPtrArray *
qm__drain_outcome(const qm_planner *before, const qm_schedule *after,
                  const char *node)
{
    GPtrArray *effects = qm__effects_new();

    QM_EACH_IN (const qm_primitive, r, after->primitives) {
        const char *was = qm__simulation_node(before->base, r->id);
        bool left = qm__ids_contain(r->running, node);
        qm_effect *e;

        if (r->fence || (!left && (r->clone || !r->wanted || was == NULL ||
                                   r->running->len > 0)))
            continue;
        e = qm__effect_new(left ? QM_EFFECT_STAY : QM_EFFECT_STOP, r->id);
        e->node = g_strdup(left ? node : was);
        e->vm = r->vm;
        e->impact = QM_IMPACT_HARMFUL;
        g_ptr_array_add(effects, e);
    }
    return effects;
}

/* --- undrain ------------------------------------------------------------- */

/* A VM that cannot return is not simulated, but still tried on its own: the
 * node may be able to run it by then, or else the move reports why not. */
static bool
bring_back(job *j, qm_simulation **s, bool together, GArray **ret_moves,
           GError **error)
{
    g_autoptr(qm_simulation) trial = qm__simulation_copy(*s);
    g_autoptr(GArray) moves = NULL;

    QM_EACH_IN (const char, vm, j->vms)
        qm__simulation_move(trial, vm, j->node);
    if (j->vms->len > 0 && !qm__simulation_step(trial, error))
        return false;
    moves = moves_of(j, trial, together ? NULL : j->vms, true);
    QM_EACH_ITEM (qm_planned_move, m, moves) {
        if (g_strcmp0(m->to, j->node) == 0 &&
            qm__planner_unfit(j->p, m->resource, j->node) == NULL)
            continue;
        g_clear_pointer(&m->to, g_free);
        m->alone = m->pinned = false;
    }
    if (!migrate(j, s, moves, true, error) ||
        !migrate(j, s, moves, false, error))
        return false;
    *ret_moves = g_steal_pointer(&moves);
    return true;
}

bool
qm__plan_undrain(const qm_planner *p, const char *node, GStrv vms,
                 bool together, qm_node_plan *ret, GError **error)
{
    g_auto(job) j = {p, node, g_ptr_array_new(), g_ptr_array_new(), {0}};
    g_autoptr(qm_simulation) s = qm__simulation_copy(p->base);
    g_autoptr(GPtrArray) all = g_ptr_array_new();

    j.intent = (qm_intent){.vms = all, .to = node};
    qm__simulation_standby(s, node, false);
    if (!qm__simulation_run(s, error))
        return false;
    QM_EACH_STRING (vm, vms) {
        g_ptr_array_add(all, vm);
        if (qm__simulation_node(s, vm) != NULL &&
            !qm__simulation_runs_on(s, vm, node))
            g_ptr_array_add(j.vms, vm);
    }
    if (!bring_back(&j, &s, together, &ret->moves, error))
        return false;
    qm__impact_assess(p, s, &j.intent);
    ret->effects = qm__planner_result(p, s);
    return true;
}
