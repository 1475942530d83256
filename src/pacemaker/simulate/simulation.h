/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_SIMULATION_H
#define QM_PACEMAKER_SIMULATION_H

/*
 * A copy of the cluster on which Pacemaker's own scheduler reacts to changes.
 * Make some changes, run it, and repeat.  The real cluster is never contacted.
 * Several threads may copy and query one simulation.
 */
#include "schedule.h"
#include "pacemaker/model/cib-model.h"
#include "pacemaker/model/status-model.h"
#include "pacemaker/edit/draft.h"

#define QM_SCORE_BAN (-1000000)

typedef struct qm_simulation qm_simulation;

/* Completes the transition that is pending in @cib, so that it does not count
 * among the effects of later changes. */
bool qm__simulation_new(const qm_cib *cib, qm_simulation **ret, GError **error);
/* The same without running the scheduler, so what is pending counts among the
 * effects of the first change.  Change and run it before any other use. */
qm_simulation *qm__simulation_unsettled(const qm_cib *cib);
qm_simulation *qm__simulation_copy(const qm_simulation *s);
void qm__simulation_free(qm_simulation *s);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_simulation, qm__simulation_free)

/* An ordering loop (loop.h) in the pending transition, or else in a start of
 * the whole cluster; NULL: none. */
bool qm__simulate_loops(const qm_cib *cib, char **ret_loop, GError **error);

/* --- changes --- */

/* As crm_resource --move, and its --clear. */
void
qm__simulation_move(qm_simulation *s, const char *resource, const char *node);
void qm__simulation_release(qm_simulation *s, const GPtrArray *resources);
/* Adds a location constraint. */
void qm__simulation_score(qm_simulation *s, const char *resource,
                          const char *node, int score);
/* Overrides a meta attribute of a primitive. */
void qm__simulation_set_meta(qm_simulation *s, const char *resource,
                             const char *name, const char *value);
/* Its CIB, for any other change of the configuration. */
qm_draft *qm__simulation_edit(qm_simulation *s);
/* Also if its standby attribute is transient. */
void qm__simulation_standby(qm_simulation *s, const char *node, bool on);
/* A VM that a failed stop blocks has ended, and its history is cleared. */
void qm__simulation_stopped(qm_simulation *s, const char *resource);
/* The node fails, and fencing succeeds.  @quorum: the others keep it. */
void qm__simulation_fail(qm_simulation *s, const char *node, bool quorum);

/* Runs transitions, in which all actions succeed, until the cluster is idle.
 * REFUSED: one has an ordering loop. */
bool qm__simulation_run(qm_simulation *s, GError **error);
/* Only the first of them. */
bool qm__simulation_step(qm_simulation *s, GError **error);

/* --- results; they belong to the simulation until its next run --- */

/* The effects of all changes so far, in order. */
GPtrArray *qm__simulation_effects(const qm_simulation *s);
/* Adds the effect that @resource does not go to @to (NULL: anywhere) after the
 * last change. */
qm_effect *
qm__simulation_add_stay(qm_simulation *s, const char *resource, const char *to);
/* qm_primitive */
const GPtrArray *qm__simulation_primitives(const qm_simulation *s);
/* NULL: there is no such primitive. */
const qm_primitive *
qm__simulation_primitive(const qm_simulation *s, const char *resource);
/* NULL: it runs nowhere.  Of a clone: any of its nodes. */
const char *qm__simulation_node(const qm_simulation *s, const char *resource);
bool qm__simulation_runs_on(const qm_simulation *s, const char *resource,
                            const char *node);
/* The host of a guest node; any other @node itself. */
const char *qm__simulation_host(const qm_simulation *s, const char *node);
/* Was Pacemaker about to act on it before any change? */
bool qm__simulation_was_pending(const qm_simulation *s, const char *resource);

const qm_status *qm__simulation_status(const qm_simulation *s);

#endif
