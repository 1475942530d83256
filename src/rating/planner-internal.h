/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_RATING_PLANNER_INTERNAL_H
#define QM_RATING_PLANNER_INTERNAL_H

/*
 * Private to the planner's files.
 */
#include "planner.h"

/* What the administrator asked for. */
typedef struct {
    const GPtrArray *vms; /* char *: those that are to move; may be NULL */
    const char *from;     /* NULL: any node */
    const char *to;       /* NULL: none in particular */
    bool vacated;         /* all resources are to leave @from */
    bool only_migrate;
} qm_intent;

/* Sets the impact of @s's effects. */
void qm__impact_assess(const qm_planner *p, const qm_simulation *s,
                       const qm_intent *intent);
/* Marks the last move of @vm as harmful if it ends on an unfit node. */
void qm__impact_check_destination(const qm_planner *p, const qm_simulation *s,
                                  const char *vm);

/* A shortcut after the first transition with the constraints of @vms: removes
 * them if then nothing else happens.  If not @ret_done, @s is idle with them.
 * May replace @s. */
bool qm__planner_try_release(qm_simulation **s, const GPtrArray *vms,
                             bool *ret_done, GError **error);
/* Removes the constraints of @vms, but for those that have to stay: they are
 * added to @kept.  May replace @s. */
bool qm__planner_release(qm_simulation **s, const GPtrArray *vms,
                         GPtrArray *kept, GError **error);
/* @s's effects, with the causes of the harmful ones. */
GPtrArray *qm__planner_result(const qm_planner *p, const qm_simulation *s);

#endif
