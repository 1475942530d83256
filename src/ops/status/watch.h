/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_WATCH_H
#define QM_OPS_WATCH_H

/*
 * What the operations that watch the cluster share: waiting, and a CPU budget.
 */
#include "ops/op.h"

/* Until one of @fds is readable (-1: ignored), or until @deadline.  False: the
 * operation is cancelled, or @hangup_fd (-1: none) has lost its reader. */
bool qm__watch_wait(const qm_op_context *ctx, int hangup_fd, const int *fds,
                    size_t n, int64_t deadline);

/* CPU time of this process and its children: allows a burst, and little on
 * average. */
typedef struct {
    int64_t saved, at, used; /* µs */
} qm_cpu_budget;

/* When the next work may begin.  Call it after each. */
int64_t qm__cpu_budget_next(qm_cpu_budget *budget);
/* CPU time so far, µs. */
int64_t qm__cpu_used(void);

#endif
