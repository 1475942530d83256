/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_EVENTS_RECEIVER_H
#define QM_EVENTS_RECEIVER_H

/*
 * Where notifications go.  A receiver is an event of the log whose detail is
 * its URL; a later one without a URL removes it.
 */
#include <quickmig/error.h>
#include "event.h"

#define QM_RECEIVERS_MAX 8

typedef enum {
    QM_RECEIVER_MAIL,
    QM_RECEIVER_WEBHOOK,
    QM_RECEIVER_HEARTBEAT
} qm_receiver_kind;

typedef struct {
    char id[9]; /* from its URL */
    qm_receiver_kind kind;
    char *url;  /* secret */
    char *name; /* for people: without a token */
    int64_t added_us;
} qm_receiver;

/* INVALID; the message does not repeat @url. */
bool qm__receiver_new(const char *url, bool heartbeat, qm_receiver **ret,
                      GError **error);
qm_receiver *qm__receiver_ref(qm_receiver *r);
void qm__receiver_unref(qm_receiver *r);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_receiver, qm__receiver_unref)
/* "mail", "webhook" or "heartbeat" */
const char *qm__receiver_kind_name(qm_receiver_kind kind);

/* qm_receiver */
GPtrArray *qm__receivers(const GPtrArray *log);
/* The event that adds or removes it, later than all others in @log. */
qm_ev *
qm__receiver_change(const GPtrArray *log, const qm_receiver *r, bool wanted);
/* Equal on nodes that have the same receivers.  The caller frees. */
char *qm__receivers_digest(const GPtrArray *log);
/* The file in which the reporter keeps that of another node. */
char *qm__receivers_digest_path(uint32_t node);
/* Why it cannot be notified; NULL: not known.  @open: of qm__ev_open(). */
const qm_ev *qm__receiver_failure(const qm_receiver *r, GHashTable *open);
/* Records the result of an attempt if that is news.  @why NULL: a success. */
void qm__receiver_record(const qm_receiver *r, const GError *why);

#endif
