/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_REPORTER_NODE_OUTAGES_H
#define QM_REPORTER_NODE_OUTAGES_H

/*
 * Keeps each fencing in the event log once, whichever reporter sees it.
 */
#include "inspection.h"
#include "pacemaker/model/status-model.h"

#define QM_ALL_FENCINGS (600 * QM_S) /* else only of nodes that have left */
#define QM_LEFT_LATELY  (20 * QM_S)

/* The time of a fencing that the log lacks; 0: none.  @left: when this reporter
 * saw the node leave; 0: not lately. */
int64_t
qm__node_new_fencing(const qm_inspection *in, const qm_cib *cib,
                     const qm_status_node *n, int64_t left, int64_t deadline);
/* The same, from this node's note alone. */
int64_t
qm__node_new_note(const qm_inspection *in, const qm_cib *cib, const char *node);

void
qm__node_record_fencing(qm_inspection *in, const char *node, int64_t time_us);
/* For a node that is online.  Does nothing unless its failure is open. */
void
qm__node_record_return(qm_inspection *in, const qm_cib *cib, const char *node);

#endif
