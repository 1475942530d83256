/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_READ_CACHE_H
#define QM_PACEMAKER_READ_CACHE_H

/*
 * While a qm_read_cache exists, this process reads the CIB, the status and each
 * node attribute only once.  It is for checks that concern many VMs.  A change
 * or wait through src/pacemaker empties it, and no answer is used for more than
 * 3 s.
 */
#include <glib-object.h>

typedef struct qm_read_cache qm_read_cache;

/* They may be nested. */
qm_read_cache *qm__read_cache_begin(void);
void qm__read_cache_end(qm_read_cache *cache);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_read_cache, qm__read_cache_end)

void qm__read_cache_flush(void);

/* The rest is for src/pacemaker.  Values are shared through @ref and @unref. */

/* A new reference; NULL: not cached. */
void *qm__read_cache_get(const char *key);
void qm__read_cache_put(const char *key, void *value, GBoxedCopyFunc ref,
                        GDestroyNotify unref);

#endif
