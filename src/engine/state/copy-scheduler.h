/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_STATE_COPY_SCHEDULER_H
#define QM_STATE_COPY_SCHEDULER_H

/*
 * Divides a node's link among the memory copies that have their turn (queue.h),
 * whoever has started them.  The one with the first deadline gets the link, and
 * the others what it leaves.  So they end one after the other, and the next one
 * fills the link while the last one switches over.
 *
 * Invariant: no copy depends on another one.  Each wait has a limit, and a copy
 * that cannot use the scheduler waits for nobody.
 */
#include <glib.h>
#include <stdint.h>

typedef enum {
    QM_COPY_IDLE,    /* it waits for something else, or is not in line */
    QM_COPY_BEGINS,  /* see qm__ticket_may_begin() */
    QM_COPY_STREAMS, /* and leaves room on the link */
    QM_COPY_FILLS,   /* the link */
    QM_COPY_ENDS,    /* QEMU may pause the guest at any moment */
    QM_COPY_PAUSES,  /* it has, and the destination waits */
} qm_copy_stage;

#define QM_WINDOW_ANY G_MAXUINT

typedef struct qm_ticket qm_ticket;

/* For a copy that has to end by @deadline.  It stops waiting for others when
 * half of its time is over. */
qm_ticket *qm__ticket_new(int64_t deadline, unsigned cpus);
void qm__ticket_free(qm_ticket *t);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_ticket, qm__ticket_free)

/* Is it next, after those that stream?  Until then a migration would only slow
 * its guest down, and keep a QEMU waiting on the destination. */
bool qm__ticket_may_begin(qm_ticket *t);

/* Publishes the copy's @stage, and returns how many chunks it may have in
 * flight now.  It takes a few system calls, and never blocks. */
unsigned qm__ticket_window(qm_ticket *t, qm_copy_stage stage);

#endif
