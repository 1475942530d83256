/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_EVENTS_NOTIFICATION_H
#define QM_EVENTS_NOTIFICATION_H

/*
 * Which events a receiver is told of, when, and in which form.
 */
#include "receiver.h"

typedef struct {
    GPtrArray *stories; /* char * */
    GPtrArray *events;  /* qm_ev, its own copies: what is new */
    qm_level level;     /* of the worst problem that is new or lasts */
} qm_notification;

/* Pure.  NULL: none is due at @now_us.  @ret_waiting: one will be. */
qm_notification *
qm__notification_due(const GPtrArray *log, const qm_receiver *r, int64_t now_us,
                     bool *ret_waiting);
/* One without events; @text may be NULL. */
qm_notification *qm__notification_new(const char *text);
void qm__notification_free(qm_notification *n);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_notification, qm__notification_free)
/* The event that records its delivery. */
qm_ev *qm__notification_receipt(const qm_notification *n, const qm_receiver *r,
                                int64_t now_us);
/* A receipt for what has happened before that @receiver event.  With it, the
 * clocks do not decide what is new.  NULL: it would be too long. */
qm_ev *qm__notification_baseline(const GPtrArray *log, const qm_ev *receiver);

/* --- deliver.c --- */

/* Pure.  The caller frees. */
char *qm__notification_mail(const qm_notification *n, const char *cluster,
                            const char *to);
char *qm__notification_json(const qm_notification *n, const char *cluster);
/* Takes 20 s at most.  A heartbeat ignores @n.  No error names the URL. */
bool qm__notification_send(const qm_notification *n, const char *cluster,
                           const qm_receiver *r, GError **error);
/* NOT_FOUND: this host lacks sendmail or curl. */
bool qm__can_notify(const qm_receiver *r, GError **error);

#endif
