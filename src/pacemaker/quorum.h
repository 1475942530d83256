/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_QUORUM_H
#define QM_PACEMAKER_QUORUM_H

/*
 * Whether the cluster keeps its quorum when a node fails.  The CIB does not
 * have the votes; corosync does.
 */
#include <stdint.h>
#include "pacemaker/model/status-model.h"

/* For a cluster that would lose its quorum with one more node. */
#define QM_QUORUM_FIX                                                          \
    "corosync-quorumtool -s   # then start the missing nodes, or add a vote"

/* The ids of the nodes without which the others have no quorum. */
bool qm__quorum_needs(int64_t deadline, GStrv *ret_ids, GError **error);
/* The pure part.  @text: printed by corosync-quorumtool -s.  CORRUPT. */
bool qm__quorum_parse(const char *text, bool diskless_sbd, GStrv *ret_ids,
                      GError **error);

/* Is @id one of those @ids?  They may be NULL. */
bool qm__quorum_depends_on(GStrv ids, uint32_t id);
/* Given those @ids, would switching @node off harm any other node? */
bool qm__others_need_vote(const qm_status *status, GStrv ids, const char *node);

#endif
