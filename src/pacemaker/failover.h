/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_FAILOVER_H
#define QM_FAILOVER_H

/*
 * Pacemaker fences and recovers nothing before the actions in progress end.
 */
#include <stdint.h>
#include "base/timeouts.h"
#include "pacemaker/model/cib-model.h"
#include "pacemaker/model/status-model.h"

/* LOST: a node has failed and is not fenced yet.  CANCELLED: a running VM that
 * no constraint ties to @own has failed, or its recovery has stalled.  true
 * also when Pacemaker does not answer. */
bool qm__cluster_no_failover(const char *own, int64_t deadline, GError **error);
/* Then its VMs may still be failing over.  This does not query Pacemaker. */
bool qm__node_left_lately(void);
/* What cannot wait until Pacemaker restarts a quickmigd that has died here;
 * NULL: nothing.  This does not query Pacemaker either. */
const char *qm__daemon_awaited_by(void);
/* quickmigd stops after the VMs, so Pacemaker never restarts it while one of
 * them is unmanaged. */
bool qm__daemon_may_be_blocked(int64_t deadline);
/* BUSY: a node has left lately, and a VM that no constraint ties to @own
 * is not being started yet. */
bool
qm__cluster_is_recovered(const char *own, int64_t deadline, GError **error);

/* Has it joined, while Pacemaker has run nothing on it yet?  Pure. */
bool qm__is_unprobed(const qm_node_state *n);
bool qm__any_is_unprobed(const qm_cib *cib);
/* Is there such a node? */
bool qm__node_awaits_probes(int64_t deadline);

/* Has quickmig asked Pacemaker to fence this node?  Pure. */
bool qm__own_fencing_is_requested(const qm_cib *cib, const char *self);
/* Asks for that, or withdraws the request. */
bool qm__own_fencing_request(bool wanted, int64_t deadline, GError **error);

/* Has its quickmigd requested that?  False if the CIB cannot be read. */
bool qm__node_wants_fencing(const char *node, int64_t deadline);

#define QM_FENCING_OVERDUE (60 * QM_S) /* after a node has left */
#define QM_RECOVERY_LASTS  (2 * QM_FENCING_OVERDUE)

/* Has the last attempt to fence @node failed?  Pacemaker's history also has the
 * failures from before it left at @left_us (0: unknown); they do not count. */
bool qm__fencing_fails(const qm_status *s, const char *node, int64_t left_us);
/* The same, with the time that this node has recorded. */
bool qm__cannot_fence(const qm_status *s, const char *node);

#endif
