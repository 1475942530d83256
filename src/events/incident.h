/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_EVENTS_INCIDENT_H
#define QM_EVENTS_INCIDENT_H

/*
 * Events that belong together, and their story.  Pure.
 */
#include "event.h"

/* One problem from its beginning to its end. */
typedef struct {
    const qm_ev *first, *last; /* report it; may be the same */
    const qm_ev *end;          /* NULL: it lasts */
    const qm_ev *cause;        /* the failure of its VM's node; or NULL */
} qm_span;

/* It borrows the events from the log. */
typedef struct {
    GPtrArray *events; /* qm_ev, oldest first; the first is a problem */
    GPtrArray *spans;  /* qm_span */
    const qm_ev *last_problem;
    qm_level level;    /* the highest */
    unsigned open;     /* spans */
    bool acknowledged; /* since its last problem */
} qm_incident;

/* qm_incident, oldest first. */
GPtrArray *qm__incidents(const GPtrArray *log);
const qm_ev *qm__incident_first(const qm_incident *incident);
/* Is a node fenced, and are its VMs still being started? */
bool qm__incident_is_recovering(const qm_incident *incident);
int64_t qm__span_began(const qm_span *span);
JsonObject *qm__incident_json(const qm_incident *incident);

/* story.c: a few sentences, however many events there are.  The caller frees.
 */
char *qm__incident_story(const qm_incident *incident);

#endif
