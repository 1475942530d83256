/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_STORAGE_WAIT_H
#define QM_STORAGE_WAIT_H

/*
 * The starts that failed on this node because storage was unreachable, and the
 * schedule on which quickmigd retries them.  Both are in /run/quickmig, so they
 * last as long as Pacemaker's fail counts for this node.  Times are monotonic
 * µs.
 */
#include <quickmig/error.h>
#include "config/params.h"

typedef struct {
    /* Written by the agent: */
    char *resource, *vault, *hypervisor;
    int64_t failed_at; /* for a start in progress: when it times out */
    bool finished;     /* false: it counts only if the start has timed out */
    /* Written by quickmigd: */
    bool settled;     /* Pacemaker has no such failure any more */
    unsigned polls;   /* since this failure */
    unsigned retries; /* in a row that ended in another failure */
    int64_t retried_at, next_poll;
} qm_storage_wait;

void qm__storage_wait_free(qm_storage_wait *wait);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_storage_wait, qm__storage_wait_free)

/* For the agent. */
bool qm__storage_wait_add(const char *resource, const qm_params *params,
                          int64_t failed_at, bool finished, GError **error);
void qm__storage_wait_remove(const char *resource);

/* For quickmigd: those that have failed by @now and are not settled, in the
 * order of their next polls.  Unref the array. */
GPtrArray *qm__storage_wait_list(int64_t now);
/* Schedules the next poll after one that changed nothing.  Pure. */
void qm__storage_wait_postpone(qm_storage_wait *wait, int64_t now);
/* The same after the failure was cleared.  Pure. */
void qm__storage_wait_retried(qm_storage_wait *wait, int64_t now);
/* Stores quickmigd's part. */
bool qm__storage_wait_update(const qm_storage_wait *wait, GError **error);

#endif
