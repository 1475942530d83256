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

/* From now on, this process yields, and waits for silent storage, as that row
 * of the job table says.  An action's work that Pacemaker has not scheduled
 * delays no failover, so it stays QM_JOB_PLAIN. */
void qm__job_enter(qm_engine *e, qm_job_kind kind);

/* CANCELLED: a failover waits for this action. */
bool qm__engine_no_failover(qm_engine *e, GError **error);
/* The same for another thread, with an engine of its own.  Its errors are those
 * of qm__cluster_no_failover(), and once the action has stopped checking also
 * of qm__cluster_is_recovered(). */
bool qm__watchdog_no_failover(qm_engine *e, GError **error);
/* A node's failover waits.  The restart of a VM that has crashed is never worth
 * another guest's memory. */
bool qm__engine_delays_fencing(qm_engine *e);

/* Between two steps: gives the job's heartbeat, and fails if it is asked to
 * end.  CANCELLED: a failover waits, and the job has arranged to finish its
 * work later.  A migration's source also ends if it is cancelled, if a node has
 * left the cluster, or if its destination has given up.  It is a qm_keep_going.
 */
bool qm__job_may_continue(void *engine, GError **error);

typedef enum {
    QM_WAIT_DONE,      /* look again */
    QM_WAIT_TIMEOUT,   /* the deadline had passed before; no error is set */
    QM_WAIT_CANCELLED, /* with the error of qm__job_may_continue() */
} qm_waited;

/* The step of every wait that a request may end: sleeps for @interval µs, or
 * until a migration's destination has news.  What must not be given up, such as
 * a rollback, uses qm__poll_again(). */
qm_waited
qm__job_wait(qm_engine *e, int64_t interval, int64_t deadline, GError **error);

/* Could Pacemaker repeat the action?  Not on a node that is shutting down. */
bool qm__engine_is_repeatable(qm_engine *e);
/* Counts, or a VM that keeps crashing would prevent the action for good. */
bool qm__may_give_way_again(const uint8_t *uuid, uint64_t generation);

/* On a connection of its own. */
bool qm__engine_reaches_libvirt(const qm_engine *e, int64_t deadline);

#endif
