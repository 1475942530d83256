/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_REPORTER_NODE_OUTAGES_H
#define QM_REPORTER_NODE_OUTAGES_H

/*
 * Keeps each fencing in the event log once, whichever reporter sees it.
 */
#include "inspection.h"

#define QM_LEFT_LATELY (20 * QM_S)

/* Records a fencing that this node has judged, and that the log has lacked for
 * @delay.  Returns its time; 0: there is none. */
int64_t qm__node_record_fencing(qm_inspection *in, const qm_cib *cib,
                                const char *node, int64_t delay);
/* For a node that is online.  Does nothing unless its failure is open. */
void
qm__node_record_return(qm_inspection *in, const qm_cib *cib, const char *node);

#endif
