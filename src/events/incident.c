/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A problem joins the incident in which its subject, or the failed node of its
 * VM, already has one.  Otherwise outages that follow each other closely are
 * one incident, and so are warnings of one topic.
 */
#include "config.h"
#include "base/each.h"
#include "base/timeouts.h"
#include "incident.h"

#define CLOSELY (120 * QM_S)

typedef struct {
    qm_incident *incident;
    qm_span *span;
} problem;

typedef struct {
    GPtrArray *all;
    GHashTable *latest; /* key to problem, even if that has ended */
    qm_incident *outage, *warnings[QM_TOPIC_BACKUP + 1]; /* the latest */
} grouping;

static void
free_incident(gpointer data)
{
    qm_incident *incident = data;

    g_ptr_array_unref(incident->events);
    g_ptr_array_unref(incident->spans);
    g_free(incident);
}

const qm_ev *
qm__incident_first(const qm_incident *incident)
{
    return incident->events->pdata[0];
}

static int64_t
last_time(const qm_incident *incident)
{
    const qm_ev *last = incident->events->pdata[incident->events->len - 1];

    return last->time_us;
}

static bool
follows(const qm_incident *incident, const qm_ev *ev)
{
    return incident != NULL && !incident->acknowledged &&
           ev->time_us - last_time(incident) <= CLOSELY;
}

/* A node may be back before its last VM is booted. */
static const problem *
node_failure_of(const grouping *g, const qm_ev *ev)
{
    bool fencing = ev->type == QM_EV_NODE_FENCED;
    g_autofree char *key =
        qm__ev_key(QM_EV_NODE_FAILED, fencing ? ev->subject : ev->node);
    const problem *p = g_hash_table_lookup(g->latest, key);

    return p != NULL && (fencing || ev->type == QM_EV_VM_LOST) &&
                   (p->span->end == NULL ||
                    ev->time_us - p->span->end->time_us <= CLOSELY)
               ? p
               : NULL;
}

static qm_incident *
incident_for(grouping *g, const qm_ev *ev)
{
    qm_incident **latest =
        ev->level >= QM_LEVEL_OUTAGE ||
                (ev->topic == QM_TOPIC_PROTECTION && follows(g->outage, ev))
            ? &g->outage
            : &g->warnings[ev->topic];

    if (!follows(*latest, ev)) {
        *latest = g_new0(qm_incident, 1);
        (*latest)->events = g_ptr_array_new();
        (*latest)->spans = g_ptr_array_new_with_free_func(g_free);
        g_ptr_array_add(g->all, *latest);
    }
    return *latest;
}

static void
add_problem(grouping *g, qm_ev *ev)
{
    const problem *node = node_failure_of(g, ev);
    problem *p = g_hash_table_lookup(g->latest, ev->key);

    if (p == NULL || p->span->end != NULL) {
        p = g_new(problem, 1);
        p->incident = node != NULL ? node->incident : incident_for(g, ev);
        p->span = g_new0(qm_span, 1);
        p->span->first = ev;
        p->incident->open++;
        g_ptr_array_add(p->incident->spans, p->span);
        g_hash_table_insert(g->latest, ev->key, p);
    }
    if (node != NULL && p->span->cause == NULL)
        p->span->cause = node->span->first;
    p->span->last = p->incident->last_problem = ev;
    p->incident->level = MAX(p->incident->level, ev->level);
    p->incident->acknowledged = false;
    g_ptr_array_add(p->incident->events, ev);
}

static void
add_end(const grouping *g, qm_ev *ev)
{
    const problem *p = g_hash_table_lookup(g->latest, ev->key);

    if (p == NULL || p->span->end != NULL)
        return;
    p->span->end = ev;
    p->incident->open--;
    g_ptr_array_add(p->incident->events, ev);
}

static void
acknowledge(const grouping *g, const char *id)
{
    QM_EACH_IN (qm_incident, incident, g->all)
        incident->acknowledged |= g_str_equal(incident->last_problem->id, id);
}

GPtrArray *
qm__incidents(const GPtrArray *log)
{
    g_autoptr(GHashTable) latest =
        g_hash_table_new_full(g_str_hash, g_str_equal, NULL, g_free);
    grouping g = {.all = g_ptr_array_new_with_free_func(free_incident),
                  .latest = latest};

    QM_EACH_IN (qm_ev, ev, log) {
        if (ev->level >= QM_LEVEL_WARNING)
            add_problem(&g, ev);
        else if (ev->level == QM_LEVEL_END)
            add_end(&g, ev);
        else if (ev->type == QM_EV_ACKNOWLEDGED)
            acknowledge(&g, ev->subject);
    }
    return g.all;
}

bool
qm__incident_is_recovering(const qm_incident *incident)
{
    QM_EACH_IN (const qm_span, span, incident->spans)
        if (span->end == NULL && span->first->topic == QM_TOPIC_RECOVERY)
            return true;
    return false;
}

int64_t
qm__span_began(const qm_span *span)
{
    return MIN(span->first->time_us,
               span->cause != NULL ? span->cause->time_us : INT64_MAX);
}

static JsonObject *
span_json(const qm_span *span)
{
    JsonObject *o = qm__ev_json(span->last);

    qm__json_set_time(o, "began", qm__span_began(span));
    qm__json_set_time(o, "ended", span->end != NULL ? span->end->time_us : 0);
    return o;
}

JsonObject *
qm__incident_json(const qm_incident *incident)
{
    g_autofree char *story = qm__incident_story(incident);
    g_autoptr(GDateTime) began = g_date_time_new_from_unix_local(
        qm__incident_first(incident)->time_us / G_USEC_PER_SEC);
    JsonArray *problems = json_array_new();
    JsonObject *o = json_object_new();

    json_object_set_string_member(o, "id", qm__incident_first(incident)->id);
    qm__json_set_time(o, "began", qm__incident_first(incident)->time_us);
    qm__json_set_time(o, "ended",
                      incident->open == 0 ? last_time(incident) : 0);
    json_object_set_string_member(o, "severity",
                                  qm__level_name(incident->level));
    json_object_set_boolean_member(o, "acknowledged", incident->acknowledged);
    json_object_set_string_member(o, "text", story);
    json_object_set_int_member(
        o, "utc_offset", g_date_time_get_utc_offset(began) / G_USEC_PER_SEC);
    QM_EACH_IN (const qm_span, span, incident->spans)
        if (span->first->topic != QM_TOPIC_RECOVERY)
            json_array_add_object_element(problems, span_json(span));
    json_object_set_array_member(o, "problems", problems);
    return o;
}
