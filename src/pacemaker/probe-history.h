/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PROBE_HISTORY_H
#define QM_PROBE_HISTORY_H

/*
 * Pacemaker records a probe that finds a resource running twice: as its last
 * action and as its last failure.  The second entry lacks the digest that tells
 * reloadable parameters from others, so any change would restart the resource.
 */
#include <stdint.h>
#include <quickmig/error.h>
#include "pacemaker/model/cib-model.h"
#include "pacemaker/edit/draft.h"

/* Has @resource such an entry on @node that still has an effect?  Pure. */
bool qm__probe_has_duplicate(const qm_cib *cib, const char *resource,
                             const char *node);

/* Removes those of all VMs from a copy of the CIB.  Pure. */
void qm__probe_duplicates_drop(qm_draft *d);
/* Removes those of all VMs from the cluster's CIB, but no later result.  That
 * aborts the transition in progress. */
bool qm__probe_duplicates_remove(int64_t deadline, GError **error);
/* Removes the configuration at @xpath, and if possible the duplicates in the
 * same update, which saves a run of the scheduler.  Otherwise quickmigd removes
 * them. */
bool qm__probe_duplicates_remove_with(const char *xpath, int64_t deadline,
                                      GError **error);
/* qm__probe_duplicates_remove() once the cluster is idle, so that no migration
 * is disturbed. */
bool qm__probe_duplicates_settle(int64_t deadline, GError **error);

#endif
