/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SPREAD_H
#define QM_SPREAD_H

/*
 * Where each VM goes when it has to leave, planned over all of them, and what
 * nodes tell Pacemaker so that it does the same.  Pure.
 */
#include "capacity.h"
#include "pacemaker/cib-given.h"
#include "pacemaker/model/published.h"
#include "rating.h"
#include "pacemaker/model/cib-model.h"
#include "pacemaker/model/status-model.h"

#define QM_SPREAD_NEVER (-1000000) /* Pacemaker's -INFINITY */
/* Added for a node that says that it cannot: the last to be tried; and for one
 * that doubts it. */
#define QM_SPREAD_REFUSED (QM_SPREAD_NEVER / 2)
#define QM_SPREAD_DOUBTED (QM_SPREAD_NEVER / 4)

typedef struct {
    qm_capacity *c;
    qm_rating_rules rules;
    unsigned *ratings; /* of each node, by what it told; breaks ties */
    /* Of each VM on each node, at [user * nodes + node]: */
    int64_t *scores; /* by the administrator's constraints */
    unsigned *told;  /* quickmig-rating-RES; 0: none */
    int *next;       /* [user]: node that it would go to; -1: none */
} qm_spread;

/* @cib, @monitor: as qm__capacity_read(); @told, @given: of the same CIB.
 * @given may be NULL.  Settings that are missing or wrong: the default. */
qm_spread *qm__spread_read(const qm_cib *cib, const qm_status *monitor,
                           const qm_told *told, const qm_given *given);
void qm__spread_free(qm_spread *spread);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_spread, qm__spread_free)

/* Plans for each node that all leave it at once, and that all VMs that run
 * nowhere start at once. */
void qm__spread_plan(qm_spread *spread);
/* Excludes @node from the destinations of @resource. */
void
qm__spread_exclude(qm_spread *spread, const char *resource, const char *node);
/* Index of a node; -1: there is none of that name. */
int qm__spread_node(const qm_spread *spread, const char *name);
/* By the plan; NULL: no node is left, or no such resource. */
const char *qm__spread_next(const qm_spread *spread, const char *resource);
/* The same if nothing else moves, and if a node is left that may have it. */
const char *qm__spread_alone(const qm_spread *spread, const char *resource);

/* For balance.c.  What each user takes of each node, 0 to 1 and more, at
 * [user * nodes + node]; the caller frees. */
double *qm__spread_takes(const qm_spread *spread);
/* Has @node room for @user, with the others @at their nodes, and is it as good
 * by the constraints as where the user is? */
bool qm__spread_may_shift(const qm_spread *spread, guint user, guint node,
                          const int *at);

/*
 * What the node with index @self tells as quickmig-rating-RES: @ret, for each
 * user; 0: nothing.  It is 1 on the node where the VM runs and on the next one:
 * enough to outweigh Pacemaker's counting of resources, and less than whatever
 * an administrator writes.
 */
void qm__spread_tell(const qm_spread *spread, int self, unsigned *ret);

#endif
