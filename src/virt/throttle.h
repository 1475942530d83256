/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_THROTTLE_H
#define QM_THROTTLE_H

/*
 * Limits the CPU time of a guest's vCPU threads while its memory is copied.
 *
 * Invariant: the limit ends with this process, however that ends.  See
 * doc/internals/decisions/0018-throttle.md.
 */
#include <sys/types.h>
#include <quickmig/error.h>

/* Shares of one CPU are counted in thousandths. */
#define QM_SHARE_ALL 1000u

typedef struct qm_throttle qm_throttle;

/* Only measures at first.  NOT_FOUND: a thread is not one of process @pid. */
bool qm__throttle_new(pid_t pid, const pid_t *threads, size_t count,
                      qm_throttle **ret, GError **error);
/* Lifts the limit. */
void qm__throttle_free(qm_throttle *t);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_throttle, qm__throttle_free)

/* No thread gets more than @share from now on.  AUTH: the kernel forbids it. */
bool qm__throttle_set(qm_throttle *t, unsigned share, GError **error);
/* Lifts the limit for good, without waiting.  From any thread. */
void qm__throttle_lift(qm_throttle *t);
/* The share that the busiest thread has used since the last call; 0: unknown.
 */
unsigned qm__throttle_usage(qm_throttle *t);

#endif
