/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * There is no queue: an incident's event is pending until the log has a receipt
 * for it.  So any node can take over, and events that wait share a message.
 */
#include "config.h"
#include "base/each.h"
#include "base/timeouts.h"
#include "incident.h"
#include "notification.h"

#define HOUR        (3600 * QM_S)
#define GIVE_UP     (24 * HOUR)
#define QUIET       (10 * QM_S)  /* for more events of the same incident */
#define GATHER      (60 * QM_S)  /* if they keep coming */
#define RECOVERY    (600 * QM_S) /* for the outcome of a failover */
#define FLAPS       3 /* times that a problem may begin within an hour */
#define FLAP_PAUSE  (1800 * QM_S)
#define BURST       10 /* messages within an hour */
#define BURST_PAUSE (600 * QM_S)
#define EVENTS_MAX  900 /* their IDs fit into a receipt */

typedef struct {
    const qm_receiver *receiver;
    int64_t now;
    GHashTable *delivered; /* IDs */
    GHashTable *flaps;     /* key to how often it began within the hour */
    unsigned sent;         /* within the hour */
    int64_t last_sent;
    bool has_baseline;
} account;

qm_notification *
qm__notification_new(const char *text)
{
    qm_notification *n = g_new0(qm_notification, 1);

    n->stories = g_ptr_array_new_with_free_func(g_free);
    n->events = g_ptr_array_new_with_free_func((GDestroyNotify) qm__ev_free);
    if (text != NULL)
        g_ptr_array_add(n->stories, g_strdup(text));
    return n;
}

void
qm__notification_free(qm_notification *n)
{
    if (n == NULL)
        return;
    g_ptr_array_unref(n->stories);
    g_ptr_array_unref(n->events);
    g_free(n);
}

qm_ev *
qm__notification_receipt(const qm_notification *n, const qm_receiver *r,
                         int64_t now_us)
{
    g_autoptr(GString) ids = g_string_new(NULL);

    QM_EACH_IN (const qm_ev, ev, n->events)
        g_string_append_printf(ids, "%s ", ev->id);
    return qm__ev_new(now_us, QM_EV_RECEIPT, r->id, NULL, ids->str);
}

qm_ev *
qm__notification_baseline(const GPtrArray *log, const qm_ev *receiver)
{
    g_autoptr(GString) ids = g_string_new(NULL);
    unsigned count = 0;

    QM_EACH_IN (const qm_ev, ev, log) {
        if (ev->level < QM_LEVEL_END ||
            receiver->time_us - ev->time_us >= GIVE_UP)
            continue;
        if (++count > EVENTS_MAX)
            return NULL;
        g_string_append_printf(ids, "%s ", ev->id);
    }
    return qm__ev_new(receiver->time_us, QM_EV_RECEIPT, receiver->subject, NULL,
                      ids->str);
}

/* Another node's clock may be ahead. */
static int64_t
age_of(const account *a, int64_t time_us)
{
    return ABS(a->now - time_us);
}

static void
read_receipts(account *a, const GPtrArray *log)
{
    QM_EACH_IN (const qm_ev, ev, log) {
        g_autofree char **ids = NULL;

        if (ev->type != QM_EV_RECEIPT ||
            !g_str_equal(ev->subject, a->receiver->id))
            continue;
        ids = g_strsplit(ev->detail, " ", -1);
        for (char **id = ids; *id != NULL; id++)
            g_hash_table_add(a->delivered, *id);
        if (ev->time_us == a->receiver->added_us) {
            a->has_baseline = true;
            continue;
        }
        a->sent += age_of(a, ev->time_us) < HOUR;
        a->last_sent = ev->time_us;
    }
}

static unsigned
flaps_of(const account *a, const qm_ev *ev)
{
    return GPOINTER_TO_UINT(g_hash_table_lookup(a->flaps, ev->key));
}

static void
count_flaps(const account *a, const qm_incident *incident)
{
    QM_EACH_IN (const qm_span, span, incident->spans)
        if (age_of(a, span->first->time_us) < HOUR)
            g_hash_table_insert(a->flaps, span->first->key,
                                GUINT_TO_POINTER(flaps_of(a, span->first) + 1));
}

static bool
is_pending(const account *a, const qm_ev *ev)
{
    return (a->has_baseline || ev->time_us >= a->receiver->added_us) &&
           a->now - ev->time_us < GIVE_UP &&
           !g_hash_table_contains(a->delivered, ev->id) &&
           !(ev->topic == QM_TOPIC_DELIVERY &&
             g_str_equal(ev->subject, a->receiver->name));
}

static bool
is_held_back(const account *a, const qm_ev *ev)
{
    int64_t pause = flaps_of(a, ev) > FLAPS ? FLAP_PAUSE
                    : a->sent >= BURST && ev->level != QM_LEVEL_URGENT
                        ? BURST_PAUSE
                        : 0;

    return age_of(a, a->last_sent) < pause;
}

static bool
is_due(const account *a, const qm_incident *incident, bool *waiting)
{
    int64_t oldest = -1, newest = 0;

    QM_EACH_IN (const qm_ev, ev, incident->events) {
        if (!is_pending(a, ev))
            continue;
        *waiting = true;
        if (is_held_back(a, ev))
            continue;
        if (ev->level == QM_LEVEL_URGENT)
            return true;
        newest = age_of(a, ev->time_us);
        oldest = MAX(oldest, newest);
    }
    return qm__incident_is_recovering(incident)
               ? oldest >= RECOVERY
               : newest >= QUIET || oldest >= GATHER;
}

static void
add_incident(qm_notification *n, const account *a, const qm_incident *incident)
{
    g_ptr_array_add(n->stories, qm__incident_story(incident));
    QM_EACH_IN (const qm_span, span, incident->spans)
        if (span->end == NULL || is_pending(a, span->last))
            n->level = MAX(n->level, span->last->level);
    QM_EACH_IN (const qm_ev, ev, incident->events)
        if (is_pending(a, ev) && n->events->len < EVENTS_MAX)
            g_ptr_array_add(n->events, qm__ev_parse(ev->line));
}

qm_notification *
qm__notification_due(const GPtrArray *log, const qm_receiver *r, int64_t now_us,
                     bool *ret_waiting)
{
    g_autoptr(GHashTable) delivered =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
    g_autoptr(GHashTable) flaps = g_hash_table_new(g_str_hash, g_str_equal);
    g_autoptr(GPtrArray) incidents = qm__incidents(log);
    g_autoptr(qm_notification) n = qm__notification_new(NULL);
    account a = {
        .receiver = r, .now = now_us, .delivered = delivered, .flaps = flaps};

    *ret_waiting = false;
    read_receipts(&a, log);
    QM_EACH_IN (const qm_incident, incident, incidents)
        count_flaps(&a, incident);
    QM_EACH_IN (const qm_incident, incident, incidents)
        if (is_due(&a, incident, ret_waiting) && n->events->len < EVENTS_MAX)
            add_incident(n, &a, incident);
    return n->events->len > 0 ? g_steal_pointer(&n) : NULL;
}
