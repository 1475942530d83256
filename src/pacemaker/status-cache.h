/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_STATUS_CACHE_H
#define QM_STATUS_CACHE_H

/*
 * crm_mon's output for the current version of the CIB.
 */
#include <stdint.h>

/* Names that version; the caller frees.  NULL: the cache cannot be used now, or
 * not by this user.  The next two functions accept that. */
char *qm__status_cache_stamp(int64_t deadline);
/* NULL: crm_mon has to run. */
char *qm__status_cache_get(bool brief, const char *stamp);
/* @stamp: from before crm_mon was started. */
void qm__status_cache_put(bool brief, const char *stamp, const char *xml);
/* When Pacemaker may have been restarted: versions can repeat then. */
void qm__status_cache_clear(void);

#endif
