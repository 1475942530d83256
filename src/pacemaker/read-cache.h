/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_READ_CACHE_H
#define QM_PACEMAKER_READ_CACHE_H

/*
 * Holds this process's snapshot of the cluster.  It is dropped by a change of
 * the cluster, a wait for it, or a newer read, and is used for at most 3 s.
 * Readers get references, so nothing is freed under them.
 */
#include <glib-object.h>

typedef struct qm_read_cache qm_read_cache;

/* A step that concerns many VMs.  It starts with a new snapshot, and also reads
 * the status and each node attribute only once.  Steps may be nested. */
qm_read_cache *qm__read_cache_begin(void);
void qm__read_cache_end(qm_read_cache *cache);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_read_cache, qm__read_cache_end)

/* For a wait that src/pacemaker does not see, such as for another process. */
void qm__read_cache_flush(void);
/* Before a read that must be current, unless it is a part of a step. */
void qm__read_cache_renew(void);

/* The rest is for src/pacemaker.  Values are shared through @ref and @unref. */

/* A new reference; NULL: not cached. */
void *qm__read_cache_get(const char *key);
void qm__read_cache_put(const char *key, void *value, GBoxedCopyFunc ref,
                        GDestroyNotify unref);

#endif
