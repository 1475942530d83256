/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_RECONCILE_MEMORY_H
#define QM_RECONCILE_MEMORY_H

/*
 * What the reconciler keeps between its passes, in /run/quickmig/reconcile.
 * Losing it only restarts the delays.  Times are monotonic µs.
 */
#include "engine/outage/lost-disks.h"

typedef struct {
    int64_t since;    /* the problem was first seen, or last retried; 0: none */
    unsigned retries; /* in a row */
    int64_t retried_at;
} qm_backoff;

/* Of one VM; written by the passes. */
typedef struct {
    qm_backoff start, operation;
    bool had_obstacle; /* the survey named one after the failed start */
    int64_t settled;   /* the failed_at of a qm_storage_wait that is over */
    int64_t moved_at;  /* at rest with a move's constraint since; 0: not */
    int64_t polled_at; /* its storage */
    unsigned polls;    /* for this failed start */
} qm_memo;

/* Of one VM's storage; written by the checks. */
typedef struct {
    int64_t checked_at; /* 0: never */
    int64_t since;      /* all checks from then on had the same result */
    /* Where the guest runs: */
    uint64_t generation;
    qm_loss loss;
    bool silent, server; /* see qm__disks_loss() */
    /* Elsewhere: */
    bool reachable;
    bool can_fence; /* the owner's connections */
    bool changing;  /* a disk file is being written */
} qm_access;

/* The caller frees. */
char *qm__memory_path(const char *resource, const char *suffix);
/* A missing file reads as zeros. */
qm_memo qm__memo_load(const char *resource);
bool qm__memo_save(const char *resource, const qm_memo *memo, GError **error);
qm_access qm__access_load(const char *resource);
bool
qm__access_save(const char *resource, const qm_access *storage, GError **error);

#endif
