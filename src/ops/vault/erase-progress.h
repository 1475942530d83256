/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_ERASE_PROGRESS_H
#define QM_OPS_ERASE_PROGRESS_H

/*
 * How an operation erases a vault's LUN: with progress, until it is cancelled.
 */
#include "ops/op.h"

typedef struct {
    const qm_op_context *ctx;
    int64_t next; /* when it reports again; 0 at first */
} qm_erase_progress;

/* A qm_erase_pace. */
int64_t qm__erase_progress(void *progress, uint64_t left);

#endif
