/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_MIGRATION_HISTORY_H
#define QM_MIGRATION_HISTORY_H

/*
 * Pacemaker keeps a finished migrate_to in the source's history.  Once the
 * destination's migrate_from has been replaced, only timestamps show that it is
 * finished.  If the destination's clock is behind, Pacemaker takes the VM for
 * active twice, and restarts it in every transition.
 */
#include <stdint.h>
#include <quickmig/error.h>
#include "pacemaker/edit/draft.h"
#include "pacemaker/model/cib-model.h"

/* In order of urgency. */
typedef enum {
    QM_HISTORY_FINE,
    QM_HISTORY_SKEWED,  /* such an entry is about to be left */
    QM_HISTORY_STALE,   /* there is one, to be removed between transitions */
    QM_HISTORY_MISREAD, /* Pacemaker already acts on it */
} qm_migration_history;

/* Of all VMs.  @now_s: this node's clock.  Pure. */
qm_migration_history qm__migration_history(const qm_cib *cib, int64_t now_s);
/* Removes the finished migrations of all VMs from a copy of the CIB.  Pure. */
void qm__finished_migrations_drop(const qm_cib *cib, qm_draft *d);
/* The same in the cluster's CIB.  That aborts the transition in progress. */
bool qm__finished_migrations_remove(const qm_cib *cib, int64_t deadline,
                                    GError **error);
/* Would Pacemaker miss a guest that has migrated to @node?  It ignores a
 * migrate_to that is dated before the VM's last action there.  Pure. */
bool qm__arrival_is_overlooked(const qm_cib *cib, const char *resource,
                               const char *node);

#endif
