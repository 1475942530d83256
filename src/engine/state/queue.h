/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_MIGRATE_QUEUE_H
#define QM_MIGRATE_QUEUE_H

/*
 * A few VMs at a time have their memory copied on a node.  When all of them are
 * stopped or started, Pacemaker begins two a processor at once: they share the
 * link, and come too late together, where one after the other most of them come
 * in time.  Each copy also takes one of libvirtd's workers to its end.
 *
 * /run/quickmig/turn/UUID is locked by the process that copies this VM's memory
 * or waits for its turn: one that dies leaves nothing behind.  What it asked
 * for is in the VM's note "turn".
 */
#include <quickmig/error.h>
#include <quickmig/record.h>

#define QM_TURNS 4 /* at a time */

typedef struct {
    int64_t deadline; /* monotonic µs: a copy that ends later is in vain */
    int64_t need;     /* µs that it takes; 0: not known */
    bool going;
    int64_t urgent_at; /* if it still waits then, bandwidth limits are lifted */
} qm_wish;

typedef enum {
    QM_TURN_WAIT,
    QM_TURN_GO,
    QM_TURN_LATE, /* it will not come in time */
} qm_turn_verdict;

/* Who has to be done first goes first.  @others: qm_wish.  Pure. */
qm_turn_verdict
qm__turn_judge(const qm_wish *mine, const GArray *others, int64_t now);

typedef struct qm_turn qm_turn;

/* Queues up.  Under the VM's lock. */
bool qm__turn_ask(const uint8_t *uuid, qm_turn **ret, GError **error);
/* Is it its turn?  GO: until it is ended. */
bool qm__turn_look(qm_turn *turn, const qm_wish *wish,
                   qm_turn_verdict *ret_verdict, GError **error);
/* How many copies run on this node, with this one.  0: another one urgently
 * waits for them. */
unsigned qm__turn_sharers(const qm_turn *turn);
void qm__turn_end(qm_turn *turn);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_turn, qm__turn_end)

#endif
