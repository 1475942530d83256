/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_RATING_PLANNER_H
#define QM_RATING_PLANNER_H

/*
 * Plans migrations, drains and failovers by simulating them with Pacemaker's
 * scheduler.  Nothing here contacts or changes the cluster.  A result is a list
 * of effects (pacemaker/simulate/effect.h); it is acceptable if none is
 * harmful.
 *
 * Functions with a const planner may be called from several threads.
 */
#include "balance.h"
#include "pacemaker/simulate/related.h"
#include "pacemaker/simulate/simulation.h"
#include "readiness.h"
#include "pacemaker/model/cib-model.h"

typedef struct {
    qm_cib *cib;         /* as it was read */
    qm_simulation *base; /* after its pending transition */
    qm_related *related;
    qm_told *told;
    qm_readiness *readiness;
    qm_spread *spread; /* NULL until qm__planner_rate() */
    GStrv quorum;      /* see qm__quorum_needs(); NULL: no node is needed */
} qm_planner;

bool qm__planner_new(const qm_cib *cib, qm_planner **ret, GError **error);
/* Needed before the planner chooses destinations.  @given may be NULL. */
void qm__planner_rate(qm_planner *p, const qm_given *given);
void qm__planner_free(qm_planner *p);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_planner, qm__planner_free)

/* Why @node is no destination for @vm, whatever Pacemaker allows; NULL: it may
 * be one. */
const char *
qm__planner_unfit(const qm_planner *p, const char *vm, const char *node);

/* --- one VM --- */

typedef struct {
    const char *vm;
    const char *node;
    bool only_migrate; /* a stop and start of the VM itself is harmful */
} qm_move_query;

/* The migration, and the removal of its constraint. */
bool qm__plan_move(const qm_planner *p, const qm_move_query *query,
                   GPtrArray **ret_effects, GError **error);
/* The same to the best node without harm; if there is none, to the best one.
 * @query->node is tried first, and may be NULL.  Both results NULL: no node is
 * left. */
bool
qm__plan_best_move(const qm_planner *p, const qm_move_query *query,
                   char **ret_node, GPtrArray **ret_effects, GError **error);
/* Would Pacemaker act on a move of @vm with these @effects at all? */
bool qm__effects_can_force(const GPtrArray *effects, const char *vm);
/* Would it migrate @vm, and not stop it? */
bool qm__effects_migrate(const GPtrArray *effects, const char *vm);
/* Adds to @kept those of @vms whose move's constraint must stay.  Without it,
 * the VM would leave its node or another resource would be interrupted. */
bool qm__plan_release(const qm_planner *p, const GPtrArray *vms,
                      GPtrArray *kept, GError **error);
/* Would all @moves (qm_move_query) be live migrations that affect nothing else,
 * if the constraints of the @released VMs (may be NULL) were removed at the
 * same time?  False if unknown. */
bool qm__plan_is_plain(const qm_planner *p, const GArray *moves,
                       const GPtrArray *released);
/* The same for a cluster that has nothing else to do, with one scheduler run
 * less.  False: ask qm__plan_is_plain(). */
bool qm__moves_are_obvious(const qm_cib *cib, const GArray *moves,
                           const GPtrArray *released);

/* The effects on other VMs if @vm is started, stopped, or both: in the order
 * that leaves it as it is. */
bool qm__plan_power(const qm_planner *p, const char *vm, bool start, bool stop,
                    GPtrArray **ret_effects, GError **error);

/* --- failures --- */

/* The resources that would be down after @node has failed, and the cluster
 * then.  @ret_after may be NULL. */
bool
qm__plan_failure(const qm_planner *p, const char *node, GPtrArray **ret_effects,
                 qm_simulation **ret_after, GError **error);
/* Where @vm would start after its node has failed, or if it is stopped and then
 * started.  @node: the only one to allow; NULL: any.  Exactly one result is not
 * NULL. */
bool qm__plan_failover(const qm_planner *p, const char *vm, const char *node,
                       char **ret_node, char **ret_why_not, GError **error);

/* --- several VMs --- */

typedef struct {
    char *resource;
    char *to;    /* NULL: it has no destination */
    bool alone;  /* it is moved on its own, with a pre-copy */
    bool pinned; /* else: it gets a constraint; they move in one transition */
} qm_planned_move;

typedef struct {
    GArray *moves; /* qm_planned_move */
    GPtrArray *effects;
} qm_node_plan;

/* NULL: @vm does not move. */
const qm_planned_move *
qm__node_plan_find(const qm_node_plan *plan, const char *vm);
void qm__node_plan_clear(qm_node_plan *plan);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_node_plan, qm__node_plan_clear)

/* The moves that are alone; then standby, with the pinned moves; then the
 * removal of all constraints.  Only VMs in @movable may be alone.  @moved: VMs
 * whose constraints are removed, too.  Both hold ids, and may be NULL. */
bool
qm__plan_drain(const qm_planner *p, const char *node, const GPtrArray *movable,
               const GPtrArray *moved, qm_node_plan *ret, GError **error);
/* The end of standby; then the return of @vms: first those that are alone, then
 * the pinned ones.  @together: none is alone. */
bool qm__plan_undrain(const qm_planner *p, const char *node, GStrv vms,
                      bool together, qm_node_plan *ret, GError **error);
/* Only live migrations that need no lasting constraint and, unless @force,
 * affect nothing else.  It bans the others in @p->spread. */
bool qm__plan_balance(qm_planner *p, bool force, qm_balance **ret_plan,
                      GPtrArray **ret_effects, GError **error);

/* After @node was drained: the resources that have stopped since @before, or
 * are left on @node, in the status with which @after begins. */
GPtrArray *qm__drain_outcome(const qm_planner *before, const qm_schedule *after,
                             const char *node);

#endif
