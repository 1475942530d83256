/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ENGINE_GIVE_WAY_H
#define QM_ENGINE_GIVE_WAY_H

/*
 * Pacemaker recovers nothing while an action runs, so long actions end early
 * for a failover.  The checks are cheap enough for any loop.
 */
#include "engine.h"

#define QM_OUTAGE_PATIENCE (30 * QM_S) /* other actions wait for a stop */

/* CANCELLED: a failover waits for this action. */
bool qm__engine_no_failover(qm_engine *e, GError **error);
/* The same for another thread, with an engine of its own.  Its errors are those
 * of qm__cluster_no_failover(), and once the action has stopped checking also
 * of qm__cluster_is_recovered(). */
bool qm__watchdog_no_failover(qm_engine *e, GError **error);
/* A node's failover waits.  The restart of a VM that has crashed is never worth
 * another guest's memory. */
bool qm__engine_delays_fencing(qm_engine *e);
/* CANCELLED: a failover waits, and the action has arranged to finish its work
 * later.  It is a qm_keep_going. */
bool qm__engine_may_continue(void *engine, GError **error);
/* The same, but also CANCELLED if a node has left the cluster. */
bool qm__migration_may_continue(qm_engine *e, GError **error);

/* Could Pacemaker repeat the action?  Not on a node that is shutting down. */
bool qm__engine_is_repeatable(qm_engine *e);
/* Counts, or a VM that keeps crashing would prevent the action for good. */
bool qm__may_give_way_again(const uint8_t *uuid, uint64_t generation);
/* The give_way of migrate_to: Pacemaker repeats it after the failover. */
bool qm__migration_give_way(qm_engine *e, GError **why);

/* From now on, this process waits for a hung file server only while no failover
 * waits for it. */
void qm__hung_calls_give_way(const char *resource);
/* After that: the same for an iSCSI target or Ceph, if quickmigd runs.  Only
 * for a start, which has no guest's memory to lose, and is retried. */
void qm__silent_targets_give_way(void);
/* migrate_to waits for this worker, so it gives way from now on. */
void qm__precopy_is_awaited(qm_engine *e);

#endif
