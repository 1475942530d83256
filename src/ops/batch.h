/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_BATCH_H
#define QM_OPS_BATCH_H

/*
 * Runs an operation on many VMs: it prepares them, hands those that are ready
 * to Pacemaker as a wave, and watches that wave.  See doc/internals/batches.md.
 */
#include "op.h"

/* How many VMs are in each stage. */
typedef struct {
    unsigned queued, preparing, ready, committed, ended;
} qm_batch_counts;

/* A step records a failure as the end of the VMs concerned.  It may be NULL if
 * no VM ever needs it. */
typedef struct {
    qm_batch_counts (*count)(const void *state);
    /* Begins queued VMs.  If any are still preparing, it waits a moment. */
    void (*prepare)(void *state);
    /* Should the ready VMs go without those that are not? */
    bool (*is_due)(const void *state);
    /* One update of the CIB, for at least one of the ready VMs. */
    void (*commit)(void *state);
    /* Waits for committed VMs to end.  It may prepare others meanwhile. */
    void (*watch)(void *state);
} qm_batch_ops;

/* Returns when all VMs have ended.  After a cancellation, those that have not
 * begun stay queued. */
void
qm__batch_run(const qm_op_context *ctx, const qm_batch_ops *ops, void *state);

#endif
