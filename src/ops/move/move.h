/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_MOVE_H
#define QM_OPS_MOVE_H

/*
 * Migrates running VMs to other nodes.
 */
#include "ops/lookup/migrations.h"
#include "ops/op.h"
#include "pacemaker/model/cib-model.h"

typedef enum {
    QM_MOVE_UNKNOWN,    /* the other fields are not set */
    QM_MOVE_HARMFUL,    /* refused because of its effects; force overrides */
    QM_MOVE_IMPOSSIBLE, /* the same, but Pacemaker would not move it */
    QM_MOVE_UNNEEDED,   /* it was on the destination already */
    QM_MOVE_ARRIVED,
    QM_MOVE_NOT_ARRIVED,
} qm_move_outcome;

typedef struct {
    qm_move_outcome outcome;
    char *vm;
    char *node;        /* where it runs now; NULL: nowhere */
    qm_migration last; /* zero: nothing was reported */
    int64_t total_us;
    GPtrArray *effects; /* qm_effect, as simulated; may be NULL */
} qm_move_result;

typedef struct {
    const char *vm;     /* resource id or VM name */
    const char *node;   /* NULL: the one with most free capacity */
    const char *mode;   /* quick, live, direct or auto; NULL: the resource's */
    bool no_precopy;    /* do not copy memory before calling Pacemaker */
    bool force;         /* accept harmful effects */
    bool only_migrate;  /* a stop and start of the VM itself is harmful */
    uint64_t bandwidth; /* bytes a second; 0: no limit.  See qm__op_limit() */
    /* Another node may replace @node.  The caller removes the constraint, and
     * leaves a move that the scheduler rules out to the node's standby. */
    bool draining;
    /* NULL, or a CIB in which the whole batch affects no other resource. */
    const qm_cib *planned_on;
    /* Each of these may be NULL, and gets @opaque. */
    bool (*confirm)(void *opaque, const char *node, GError **error);
    /* Several times a second; once with NULL at the end. */
    void (*progress)(void *opaque, const qm_migration *m);
    void (*notice)(void *opaque, const char *text);
    /* @error NULL: it has arrived. */
    void (*ended)(void *opaque, const qm_move_result *result,
                  const GError *error);
    void *opaque;
} qm_move_request;

/* Zero @ret before the call: it may be set on failure, too.  Cancelling aborts
 * the migration unless it is committed. */
bool qm__op_move(const qm_op_context *ctx, const qm_move_request *request,
                 qm_move_result *ret, GError **error);
/* Was it refused only because of what the scheduler would do? */
bool qm__move_is_refused(const qm_move_result *result);
void qm__move_result_clear(qm_move_result *result);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_move_result, qm__move_result_clear)

/* --- many VMs --- */

typedef struct {
    unsigned parallel;    /* concurrent migrations; 0: the default */
    qm_move_request each; /* without a VM, a node and a confirmation */
} qm_batch_options;

typedef struct {
    qm_move_request request;
    qm_move_result result;
    GError *error; /* NULL: it has arrived */
} qm_move;

/* GArray of qm_move.  It borrows the strings. */
GArray *qm__batch_new(void);
void qm__batch_add(GArray *moves, const qm_move_request *each, const char *vm,
                   const char *node);
/* One VM's failure does not affect the others.  After a cancellation no move
 * begins. */
void
qm__op_move_all(const qm_op_context *ctx, GArray *moves, unsigned parallel);
/* How many VMs have arrived. */
unsigned qm__batch_moved(const GArray *moves);

#endif
