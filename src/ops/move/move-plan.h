/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_MOVE_PLAN_H
#define QM_OPS_MOVE_PLAN_H

/*
 * What a migration would do, and whether it is possible.
 */
#include "ops/plan/forecast.h"

typedef struct {
    const char *what;
    bool ok;
    char *text; /* what was found */
} qm_plan_check;

typedef struct {
    qm_move_survey survey;
    const char *target; /* the destination node */
    GArray *checks;     /* qm_plan_check */
    bool possible;      /* all of them passed */
    bool can_force;     /* only the effects of the move speak against it */
    qm_forecast forecast;
    GPtrArray *effects; /* qm_effect; NULL: the VM does not run */
} qm_move_plan;

/* @node NULL: the best one; it must outlive @ret.  @mode NULL: the resource's.
 * Zero @ret before the call, and clear it even on failure. */
bool qm__op_plan(const qm_op_context *ctx, const char *vm, const char *node,
                 const char *mode, qm_move_plan *ret, GError **error);
/* REFUSED: the plan's checks of the VM and its transport fail.  The caller
 * checks @node and the effects, which can be overridden.  @mode NULL: the
 * resource's. */
bool qm__move_plan_require(const qm_op_context *ctx, const char *vm,
                           const char *node, const char *mode, GError **error);
/* REFUSED: one of the migrations among @effects would be refused or fail. */
bool qm__migrations_require(const qm_op_context *ctx, const GPtrArray *effects,
                            GError **error);
void qm__move_plan_clear(qm_move_plan *p);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_move_plan, qm__move_plan_clear)

#endif
