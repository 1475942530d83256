/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Plans for one VM, and for the failure of a node.  Each simulates the steps
 * that src/ops takes, in the same order.
 */
#include "config.h"
#include <string.h>
#include "pacemaker/simulate/effect-cause.h"
#include "pacemaker/edit/draft.h"
#include "planner-internal.h"
#include "pacemaker/quorum.h"

/* Further nodes to try once a move without harm, but with side effects, is
 * found. */
#define ALTERNATIVES 2

static qm_planner *
planner_of(const qm_cib *cib, qm_simulation *base)
{
    qm_planner *p = g_new0(qm_planner, 1);

    p->base = base;
    p->cib = qm__cib_ref(cib);
    p->told = qm__told_read(cib);
    p->related = qm__related_read(p->cib);
    p->readiness = qm__readiness_read(p->told, g_get_real_time());
    return p;
}

bool
qm__planner_new(const qm_cib *cib, qm_planner **ret, GError **error)
{
    qm_simulation *base;

    if (!qm__simulation_new(cib, &base, error))
        return false;
    *ret = planner_of(cib, base);
    return true;
}

void
qm__planner_free(qm_planner *p)
{
    if (p == NULL)
        return;
    qm__cib_unref(p->cib);
    qm__simulation_free(p->base);
    qm__related_free(p->related);
    g_clear_pointer(&p->readiness, qm__readiness_free);
    g_clear_pointer(&p->told, qm__told_free);
    qm__spread_free(p->spread);
    g_strfreev(p->quorum);
    g_free(p);
}

const char *
qm__planner_unfit(const qm_planner *p, const char *vm, const char *node)
{
    const qm_rehearsal *rehearsal = qm__readiness_get(p->readiness, node, vm);
    bool doubt = false;
    const char *reason = qm__told_reason(p->told, node, vm, &doubt);

    if (reason != NULL && !doubt)
        return reason;
    return rehearsal->state == QM_REHEARSAL_FAILED ? rehearsal->reason : NULL;
}

void
qm__planner_rate(qm_planner *p, const qm_given *given)
{
    const qm_capacity *c;

    p->spread =
        qm__spread_read(p->cib, qm__simulation_status(p->base), p->told, given);
    c = p->spread->c;
    QM_EACH_IN (qm_capacity_user, user, c->users)
        QM_EACH_IN (const qm_capacity_node, node, c->nodes)
            if (qm__planner_unfit(p, user->id, node->name) != NULL &&
                !qm__simulation_runs_on(p->base, user->id, node->name))
                qm__spread_exclude(p->spread, user->id, node->name);
    qm__spread_plan(p->spread);
}

GPtrArray *
qm__planner_result(const qm_planner *p, const qm_simulation *s)
{
    GPtrArray *effects = qm__effects_copy(qm__simulation_effects(s));

    qm__effects_explain(effects, p->related);
    return effects;
}

/* --- one VM -------------------------------------------------------------- */

static bool
release(qm_simulation *s, const GPtrArray *vms, const GPtrArray *kept,
        GError **error)
{
    bool changed = false;

    QM_EACH_IN (const char, vm, vms)
        if (!qm__ids_contain(kept, vm)) {
            qm__draft_release(qm__simulation_edit(s), vm);
            changed = true;
        }
    return !changed || qm__simulation_run(s, error);
}

/* Does an effect from index @first on interrupt anything? */
static bool
interrupts(const GPtrArray *effects, guint first)
{
    for (guint i = first; i < effects->len; i++) {
        const qm_effect *e = effects->pdata[i];

        if (!e->fence && e->kind != QM_EFFECT_START &&
            e->kind != QM_EFFECT_MIGRATE && e->kind != QM_EFFECT_PROMOTE)
            return true;
    }
    return false;
}

/* If nothing moves without the constraints, nothing would have with them. */
bool
qm__planner_try_release(qm_simulation **s, const GPtrArray *vms, bool *ret_done,
                        GError **error)
{
    g_autoptr(qm_simulation) trial = qm__simulation_copy(*s);

    qm__simulation_release(trial, vms);
    if (!qm__simulation_step(trial, error))
        return false;
    *ret_done =
        qm__simulation_effects(trial)->len == qm__simulation_effects(*s)->len;
    if (!*ret_done)
        return qm__simulation_run(*s, error);
    qm__simulation_free(*s);
    *s = g_steal_pointer(&trial);
    return true;
}

bool
qm__planner_release(qm_simulation **s, const GPtrArray *vms, GPtrArray *kept,
                    GError **error)
{
    g_autoptr(qm_simulation) trial = qm__simulation_copy(*s);
    guint before = kept->len;

    if (!release(trial, vms, kept, error))
        return false;
    QM_EACH_IN (char, vm, vms)
        if (g_strcmp0(qm__simulation_node(trial, vm),
                      qm__simulation_node(*s, vm)) != 0)
            g_ptr_array_add(kept, vm);
    if (kept->len > before)
        return release(*s, vms, kept, error);
    if (interrupts(qm__simulation_effects(trial),
                   qm__simulation_effects(*s)->len)) {
        g_ptr_array_extend(kept, (GPtrArray *) vms, NULL, NULL);
        return true;
    }
    qm__simulation_free(*s);
    *s = g_steal_pointer(&trial);
    return true;
}

bool
qm__plan_release(const qm_planner *p, const GPtrArray *vms, GPtrArray *kept,
                 GError **error)
{
    g_autoptr(qm_simulation) s = qm__simulation_copy(p->base);

    return qm__planner_release(&s, vms, kept, error);
}

static void
add_moves(qm_simulation *s, const GArray *moves, const GPtrArray *released)
{
    qm__simulation_release(s, released);
    QM_EACH_ITEM (const qm_move_query, q, moves)
        qm__simulation_move(s, q->vm, q->node);
}

static bool
has_only(const qm_planner *p, const qm_simulation *s, const GArray *moves)
{
    guint effects = 0;

    QM_EACH_ITEM (const qm_move_query, q, moves) {
        const qm_effect *e = qm__effects_last(qm__simulation_effects(s), q->vm);

        if (e == NULL || e->kind != QM_EFFECT_MIGRATE ||
            !qm__same(e->to, q->node) ||
            qm__planner_unfit(p, q->vm, q->node) != NULL)
            return false;
    }
    QM_EACH_IN (const qm_effect, e, qm__simulation_effects(s))
        effects += !e->fence || e->kind != QM_EFFECT_MOVE;
    return effects == moves->len;
}

bool
qm__plan_is_plain(const qm_planner *p, const GArray *moves,
                  const GPtrArray *released)
{
    g_autoptr(qm_simulation) s = qm__simulation_copy(p->base);

    add_moves(s, moves, released);
    return qm__simulation_run(s, NULL) && has_only(p, s, moves);
}

/* A VM that is down may have been about to start, in the capacity that a move
 * takes.  That would not show as an effect. */
static bool
is_anything_down(const qm_simulation *s)
{
    QM_EACH_IN (const qm_primitive, r, qm__simulation_primitives(s))
        if (r->wanted && r->nodes->len == 0)
            return true;
    return false;
}

bool
qm__moves_are_obvious(const qm_cib *cib, const GArray *moves,
                      const GPtrArray *released)
{
    g_autoptr(qm_planner) p = planner_of(cib, qm__simulation_unsettled(cib));
    qm_simulation *s = p->base;

    add_moves(s, moves, released);
    return qm__simulation_step(s, NULL) && has_only(p, s, moves) &&
           !is_anything_down(s) && qm__simulation_run(s, NULL) &&
           has_only(p, s, moves);
}

static bool
simulate_move(const qm_planner *p, const qm_move_query *q, qm_simulation **ret,
              GError **error)
{
    g_autoptr(qm_simulation) s = qm__simulation_copy(p->base);
    g_autoptr(GPtrArray) vms = g_ptr_array_new();
    g_autoptr(GPtrArray) kept = g_ptr_array_new();
    const qm_intent intent = {.vms = vms,
                              .from = qm__simulation_node(p->base, q->vm),
                              .to = q->node,
                              .only_migrate = q->only_migrate};
    const qm_effect *last;
    bool done = false;

    g_ptr_array_add(vms, (gpointer) q->vm);
    qm__simulation_move(s, q->vm, q->node);
    if (!qm__simulation_step(s, error) ||
        (qm__simulation_runs_on(s, q->vm, q->node)
             ? !qm__planner_try_release(&s, vms, &done, error)
             : !qm__simulation_run(s, error)))
        return false;
    last = qm__effects_last(qm__simulation_effects(s), q->vm);
    if (qm__simulation_runs_on(s, q->vm, q->node)) {
        if (!done && !qm__planner_release(&s, vms, kept, error))
            return false;
    } else if (last == NULL || last->kind != QM_EFFECT_STOP) {
        (void) qm__simulation_add_stay(s, q->vm, q->node);
    }
    qm__impact_assess(p, s, &intent);
    qm__impact_check_destination(p, s, q->vm);
    *ret = g_steal_pointer(&s);
    return true;
}

bool
qm__plan_move(const qm_planner *p, const qm_move_query *query,
              GPtrArray **ret_effects, GError **error)
{
    g_autoptr(qm_simulation) s = NULL;

    if (!simulate_move(p, query, &s, error))
        return false;
    *ret_effects = qm__planner_result(p, s);
    return true;
}

bool
qm__effects_can_force(const GPtrArray *effects, const char *vm)
{
    const qm_effect *last = qm__effects_last(effects, vm);

    return last == NULL || last->kind != QM_EFFECT_STAY;
}

bool
qm__effects_migrate(const GPtrArray *effects, const char *vm)
{
    QM_EACH_IN (const qm_effect, e, effects)
        if (e->kind != QM_EFFECT_OTHER && strcmp(e->resource, vm) == 0)
            return e->kind == QM_EFFECT_MIGRATE;
    return false;
}

typedef enum { HARMLESS, SIDE_EFFECTS, HARMFUL, IMPOSSIBLE } grade;

static grade
grade_of(const qm_simulation *s, const qm_move_query *q)
{
    const GPtrArray *effects = qm__simulation_effects(s);

    if (!qm__simulation_runs_on(s, q->vm, q->node))
        return IMPOSSIBLE;
    if (qm__effects_count(effects, QM_IMPACT_HARMFUL) > 0)
        return HARMFUL;
    return qm__effects_count(effects, QM_IMPACT_SIDE) > 0 ? SIDE_EFFECTS
                                                          : HARMLESS;
}

bool
qm__plan_best_move(const qm_planner *p, const qm_move_query *query,
                   char **ret_node, GPtrArray **ret_effects, GError **error)
{
    gsize cells = (gsize) p->spread->c->users->len * p->spread->c->nodes->len;
    g_autofree int64_t *scores =
        g_memdup2(p->spread->scores, (cells + 1) * sizeof *scores);
    g_autoptr(qm_simulation) best = NULL;
    qm_spread left = *p->spread;
    qm_move_query q = *query;
    const char *node = NULL;
    grade best_grade = IMPOSSIBLE;
    unsigned alternatives = 0;

    left.scores = scores;
    if (q.node == NULL)
        q.node = qm__spread_alone(&left, q.vm);
    for (; q.node != NULL; q.node = qm__spread_alone(&left, q.vm)) {
        g_autoptr(qm_simulation) s = NULL;

        if (!simulate_move(p, &q, &s, error))
            return false;
        if (best == NULL || grade_of(s, &q) < best_grade) {
            best_grade = grade_of(s, &q);
            node = q.node;
            qm__simulation_free(best);
            best = g_steal_pointer(&s);
        }
        if (best_grade == HARMLESS ||
            (best_grade == SIDE_EFFECTS && alternatives++ == ALTERNATIVES))
            break;
        qm__spread_exclude(&left, q.vm, q.node);
    }
    *ret_node = g_strdup(node);
    *ret_effects = best != NULL ? qm__planner_result(p, best) : NULL;
    return true;
}

static bool
set_role(qm_simulation *s, const char *vm, bool started, GError **error)
{
    qm__simulation_set_meta(s, vm, "target-role",
                            started ? "Started" : "Stopped");
    return qm__simulation_run(s, error);
}

/* Other resources that depend on a VM are meant to stop with it. */
bool
qm__plan_power(const qm_planner *p, const char *vm, bool start, bool stop,
               GPtrArray **ret_effects, GError **error)
{
    bool runs = qm__simulation_node(p->base, vm) != NULL;
    g_autoptr(qm_simulation) s = qm__simulation_copy(p->base);
    const qm_intent nothing = {0};
    GPtrArray *effects;

    if (((runs ? stop : start) && !set_role(s, vm, !runs, error)) ||
        (start && stop && !set_role(s, vm, runs, error)))
        return false;
    qm__impact_assess(p, s, &nothing);
    effects = qm__effects_copy(qm__simulation_effects(s));
    for (guint i = effects->len; i-- > 0;) {
        const qm_effect *e = effects->pdata[i];

        if (!e->vm || strcmp(e->resource, vm) == 0)
            g_ptr_array_remove_index(effects, i);
    }
    qm__effects_explain(effects, p->related);
    *ret_effects = effects;
    return true;
}

/* --- failures ------------------------------------------------------------ */

static void
fail_node(const qm_planner *p, qm_simulation *s, const char *node)
{
    const qm_status_node *n = qm__status_host(qm__simulation_status(s), node);

    qm__simulation_fail(s, node,
                        n == NULL || !qm__quorum_depends_on(p->quorum, n->id));
}

/* Pacemaker would start it elsewhere, but the interlock refuses. */
static bool
lacks_fencing(const qm_planner *p, const char *resource, const char *failed)
{
    const qm_cib_rsc *r = qm__cib_primitive(p->cib, resource);

    return !qm__cib_fences(p->cib) && r != NULL && r->vm && failed != NULL &&
           qm__same(qm__simulation_node(p->base, resource), failed);
}

/* Why @resource is down; NULL: it runs, and not on @failed. */
static qm_effect *
outage_of(const qm_planner *p, qm_simulation *s, const char *resource,
          const char *failed, const char *wanted)
{
    const char *node = qm__simulation_node(s, resource);
    qm_effect *e = qm__effects_last(qm__simulation_effects(s), resource);
    bool runs = node != NULL && g_strcmp0(node, failed) != 0;

    if (runs && !lacks_fencing(p, resource, failed))
        return NULL;
    if (runs || e == NULL || e->kind != QM_EFFECT_STOP)
        e = qm__simulation_add_stay(s, resource, wanted);
    if (runs) {
        g_free(e->node);
        e->node = g_strdup(failed);
        e->cause = g_strdup("fencing is disabled");
        e->fix = g_strdup("quickmig doctor");
    }
    if (e->cause == NULL && failed != NULL && p->cib->nodes != NULL &&
        p->cib->nodes->next == NULL)
        e->cause = g_strdup("the cluster has no other node");
    e->impact = QM_IMPACT_HARMFUL;
    return e;
}

/* The connection to a guest node has that node's name, and is down whenever its
 * VM is. */
static bool
is_service(const qm_simulation *s, const qm_primitive *r)
{
    return r->nodes->len > 0 && !r->clone && !r->fence &&
           g_strcmp0(qm__simulation_host(s, r->id), r->id) == 0;
}

bool
qm__plan_failure(const qm_planner *p, const char *node, GPtrArray **ret_effects,
                 qm_simulation **ret_after, GError **error)
{
    g_autoptr(qm_simulation) s = qm__simulation_copy(p->base);
    GPtrArray *down;

    fail_node(p, s, node);
    if (!qm__simulation_run(s, error))
        return false;
    down = qm__effects_new();
    QM_EACH_IN (const qm_primitive, r, qm__simulation_primitives(p->base)) {
        qm_effect *e =
            is_service(p->base, r) ? outage_of(p, s, r->id, node, NULL) : NULL;

        if (e != NULL)
            g_ptr_array_add(down, g_atomic_rc_box_acquire(e));
    }
    qm__effects_explain(down, p->related);
    *ret_effects = down;
    if (ret_after != NULL)
        *ret_after = g_steal_pointer(&s);
    return true;
}

/* Bans @vm from all other nodes, guest and remote nodes included. */
static void
confine(qm_simulation *s, const char *vm, const char *node)
{
    const qm_status *status = qm__simulation_status(s);
    const qm_status_node *const lists[] = {status->hosts, status->remotes};

    for (size_t i = 0; i < G_N_ELEMENTS(lists); i++)
        QM_EACH (n, lists[i])
            if (!qm__same(n->name, node))
                qm__simulation_score(s, vm, n->name, QM_SCORE_BAN);
}

bool
qm__plan_failover(const qm_planner *p, const char *vm, const char *node,
                  char **ret_node, char **ret_why_not, GError **error)
{
    const char *owner = qm__simulation_node(p->base, vm);
    g_autoptr(qm_simulation) s = qm__simulation_copy(p->base);
    g_autoptr(GPtrArray) down = qm__effects_new();
    qm_effect *e;

    if (owner != NULL)
        fail_node(p, s, owner);
    else
        qm__simulation_set_meta(s, vm, "target-role", "Started");
    if (node != NULL)
        confine(s, vm, node);
    if (!qm__simulation_run(s, error))
        return false;
    e = outage_of(p, s, vm, owner, node);
    *ret_node = e == NULL ? g_strdup(qm__simulation_node(s, vm)) : NULL;
    *ret_why_not = NULL;
    if (e == NULL)
        return true;
    g_ptr_array_add(down, g_atomic_rc_box_acquire(e));
    qm__effects_explain(down, p->related);
    *ret_why_not =
        g_strdup(e->cause != NULL ? e->cause : "see crm_simulate -sL");
    return true;
}
