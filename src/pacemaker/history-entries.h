/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_HISTORY_ENTRIES_H
#define QM_HISTORY_ENTRIES_H

/*
 * Removes single entries of Pacemaker's resource history.
 */
#include "pacemaker/edit/draft.h"
#include "pacemaker/model/cib-model.h"

/* Selects entries of the resource history of @node. */
typedef bool (*qm_history_filter)(const qm_cib *cib, const char *node,
                                  const qm_cib_action *a);
/* Removes them from @d, a copy of @cib.  Pure. */
void qm__history_drop(const qm_cib *cib, qm_history_filter filter, qm_draft *d);
/* Matches them, but no later result.  NULL: there are none.  The caller frees.
 */
char *qm__history_xpath(const qm_cib *cib, qm_history_filter filter);
/* Removes them from the cluster's CIB, but no later result. */
bool qm__history_remove(const qm_cib *cib, qm_history_filter filter,
                        int64_t deadline, GError **error);

#endif
