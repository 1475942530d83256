/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The first reporter sends.  Each further one steps in a little later if there
 * is still no receipt, because the first may not reach the receiver.
 */
#include "config.h"
#include "base/each.h"
#include "base/timeouts.h"
#include "errand.h"
#include "events/event-log.h"
#include "events/notification.h"
#include "outbox.h"

#define STEP_IN           (25 * QM_S) /* longer than an attempt */
#define RETRY             (10 * QM_S)
#define RETRY_LONGEST     (30 * QM_S)
#define HEARTBEAT         (60 * QM_S)
#define RECEIPT_READ      (3 * QM_S)
#define NO_RECEIPT        (600 * QM_S) /* or a full disk would cause a flood */
#define FAILURES_REPORTED 2            /* in a row */

typedef struct {
    qm_errand errand;
    bool waiting;      /* for an event to become due */
    int64_t due_since; /* 0: nothing is due */
    /* The errand's, while it runs: */
    qm_receiver *receiver;
    qm_notification *notification;
    const char *cluster;
    unsigned failures;
    int64_t not_before;
} courier;

static void
deliver(void *opaque)
{
    courier *c = opaque;
    g_autoptr(qm_notification) n = g_steal_pointer(&c->notification);
    g_autoptr(qm_receiver) r = g_steal_pointer(&c->receiver);
    g_autoptr(qm_ev) receipt = NULL;
    g_autoptr(GError) why = NULL;

    if (!qm__notification_send(n, c->cluster, r, &why)) {
        if (++c->failures >= FAILURES_REPORTED)
            qm__receiver_record(r, why);
        c->not_before =
            qm__deadline_in(MIN(c->failures * RETRY, RETRY_LONGEST));
        return;
    }
    if (n != NULL)
        receipt = qm__notification_receipt(n, r, g_get_real_time());
    c->failures = 0;
    c->not_before =
        qm__deadline_in(n == NULL                       ? HEARTBEAT
                        : qm__ev_log_add(receipt, NULL) ? RECEIPT_READ
                                                        : NO_RECEIPT);
    qm__receiver_record(r, NULL);
}

/* Sets c->notification. */
static bool
has_turn(const qm_outbox *box, courier *c, const GPtrArray *log,
         const qm_receiver *r)
{
    g_autoptr(qm_notification) n = NULL;

    if (r->kind == QM_RECEIVER_HEARTBEAT)
        return box->rank == 0 && box->quorate;
    if (c->waiting)
        n = qm__notification_due(log, r, g_get_real_time(), &c->waiting);
    c->due_since = n == NULL ? 0 : c->due_since != 0 ? c->due_since : qm__now();
    if (n != NULL && qm__passed(c->due_since + box->rank * STEP_IN))
        c->notification = g_steal_pointer(&n);
    return c->notification != NULL;
}

void
qm__outbox_poll(qm_outbox *box, const GPtrArray *log, bool changed)
{
    if (changed) {
        g_clear_pointer(&box->receivers, g_ptr_array_unref);
        box->receivers = qm__receivers(log);
    }
    if (box->couriers == NULL)
        box->couriers = g_hash_table_new(g_str_hash, g_str_equal);
    QM_EACH_IN (qm_receiver, r, box->receivers) {
        courier *c = g_hash_table_lookup(box->couriers, r->id);

        if (c == NULL)
            g_hash_table_insert(box->couriers, g_strdup(r->id),
                                c = g_new0(courier, 1));
        c->waiting |= changed;
        if (!qm__errand_is_over(&c->errand) || !qm__passed(c->not_before) ||
            !has_turn(box, c, log, r))
            continue;
        c->due_since = 0;
        c->receiver = qm__receiver_ref(r);
        c->cluster = box->cluster;
        qm__errand_start(&c->errand, deliver, c);
    }
}
