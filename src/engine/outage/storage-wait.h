/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_STORAGE_WAIT_H
#define QM_STORAGE_WAIT_H

/*
 * The starts that failed on this node because storage was unreachable.  They
 * are in /run/quickmig, so they last as long as Pacemaker's fail counts for
 * this node.
 */
#include <quickmig/error.h>
#include "config/params.h"

typedef struct {
    char *resource, *vault, *hypervisor;
    int64_t failed_at; /* monotonic µs; of a start in progress: its timeout */
    bool finished;     /* false: it counts only if the start has timed out */
    bool unsettled;    /* the record may still name this node */
} qm_storage_wait;

void qm__storage_wait_free(qm_storage_wait *wait);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_storage_wait, qm__storage_wait_free)

bool qm__storage_wait_add(const qm_storage_wait *wait, GError **error);
void qm__storage_wait_remove(const char *resource);
/* NULL: it has not failed by @now. */
qm_storage_wait *qm__storage_wait_find(const char *resource, int64_t now);
/* Those that have failed by @now.  Unref the array. */
GPtrArray *qm__storage_wait_list(int64_t now);

#endif
