/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_MOVE_BATCH_H
#define QM_OPS_MOVE_BATCH_H

/*
 * Moves several VMs, a few at a time.  Each move has a process of its own:
 * corosync admits a process to a group only once, and a crash affects only one
 * move.
 */
#include "move.h"

typedef struct {
    unsigned parallel;        /* concurrent migrations; 0: the default */
    bool force, only_migrate; /* see qm_move_request */
    /* Called in a child process, with a copy of the caller's memory.  It runs
     * qm__op_move() and reports the result, and must cancel on SIGTERM once
     * begin_changes was called.  True: the VM has arrived. */
    bool (*move)(const qm_op_context *ctx, const qm_move_request *request);
} qm_batch_options;

typedef struct {
    char *resource;
    char *target; /* NULL: not chosen yet, or the move chooses */
    bool begun, running, moved;
} qm_batch_move;

typedef struct qm_batch {
    const qm_op_context *ctx;
    unsigned parallel;
    /* Chooses a destination just before a move begins; may be NULL. */
    char *(*choose)(const struct qm_batch *batch, const qm_batch_move *next);
    const void *opaque; /* for choose */
    GArray *moves;      /* qm_batch_move */
    unsigned running, failed;
    GPid launcher; /* 0: none */
    int socket;    /* to the launcher */
} qm_batch;

/* Forks, so call it before the process has threads, and before begin_changes.
 * @draining: see qm_move_request.  Zero @batch before the call. */
bool
qm__batch_init(qm_batch *batch, const qm_op_context *ctx,
               const qm_batch_options *options, bool draining, GError **error);
void qm__batch_clear(qm_batch *batch);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_batch, qm__batch_clear)
/* @target may be NULL. */
void qm__batch_add(qm_batch *batch, const char *resource, const char *target);
/* Returns when all moves have ended.  False: cancelled, and so were they. */
bool qm__batch_run(qm_batch *batch);
/* How many VMs have arrived. */
unsigned qm__batch_moved(const qm_batch *batch);

#endif
