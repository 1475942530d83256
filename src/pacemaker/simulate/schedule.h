/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_SCHEDULE_H
#define QM_PACEMAKER_SCHEDULE_H

/*
 * One run of Pacemaker's scheduler on a copy of the CIB.
 */
#include "effect.h"
#include "pacemaker/model/status-model.h"
#include "pacemaker/edit/draft.h"

#define QM_FAILURE_SUFFIX "_last_failure_0" /* of its id in the history */

/* A primitive.  The instances of an anonymous clone share one. */
typedef struct {
    char *id;
    char *agent;        /* "ocf:quickmig:VirtualMachine", "stonith:fence_x" */
    bool ours;          /* ocf:quickmig:VirtualMachine */
    bool vm;            /* of any resource agent */
    bool clone;         /* in a clone or bundle */
    bool fence;         /* a fence device */
    bool managed;       /* false also in maintenance */
    bool wanted;        /* configured, and its target role is not Stopped */
    GPtrArray *running; /* char *: nodes, before the transition */
    GPtrArray *nodes;   /* char *: after it */
} qm_primitive;

/* Reference-counted and immutable. */
typedef struct {
    qm_status *status;     /* before the transition */
    GPtrArray *primitives; /* qm_primitive, in the CIB's order */
    GHashTable *by_id;     /* the same */
    GPtrArray *effects;
    char *loop; /* see loop.h; NULL: none */
} qm_schedule;

/* @cib: a GRefString.  IO, TIMEOUT, CORRUPT. */
bool qm__schedule_compute(char *cib, qm_schedule **ret, GError **error);
/* The pure part.  @xml: crm_simulate's output.  @cib may be NULL. */
bool qm__schedule_parse(const char *xml, char *cib, qm_schedule **ret,
                        GError **error);
void qm__schedule_unref(qm_schedule *t);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_schedule, qm__schedule_unref)

/* Edits the status section of @d as if @t had succeeded. */
void qm__schedule_apply(const qm_schedule *t, qm_draft *d);

#endif
