/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_REPORTER_INSPECTION_H
#define QM_REPORTER_INSPECTION_H

/*
 * Compares the state of the cluster with the problems that the log has open,
 * and records the differences.  So a new first reporter continues where the
 * last one has stopped.
 */
#include "base/timeouts.h"
#include "errand.h"
#include "events/event-log.h"
#include "pacemaker/model/cib-model.h"
#include "pacemaker/model/status-model.h"

typedef struct {
    qm_errand errand;
    int64_t due;       /* monotonic µs */
    int64_t deep_due;  /* of the checks that are made less often */
    GHashTable *since; /* key to when a problem was first seen, wall clock µs */
    GHashTable *left;  /* node to when it may have failed, likewise */
    GHashTable *starts; /* see inspect-restarts.c */
    const char *self;
    int64_t began_us; /* this reporter */
    /* During a round: */
    int64_t round_began;
    GPtrArray *log;
    GHashTable *open, *before; /* the latter is the last round's @since */
} qm_inspection;

void qm__inspection_begin(qm_inspection *in, int64_t period);
void qm__inspection_end(qm_inspection *in);
void qm__inspect_again_in(qm_inspection *in, int64_t time);

/* The latest report of a problem with the topic of @type; NULL: none is open.
 */
const qm_ev *
qm__problem_find(const qm_inspection *in, qm_ev_type type, const char *subject);
/* @time_us, but later than the problem that such an event changes or ends:
 * clocks differ, and a problem may be dated back. */
int64_t qm__problem_time(const qm_inspection *in, int64_t time_us,
                         qm_ev_type type, const char *subject);
/* Takes @ev, and adds it to the log. */
void qm__problem_add(qm_inspection *in, qm_ev *ev);
/* Both of them. */
void
qm__problem_record(qm_inspection *in, int64_t time_us, qm_ev_type type,
                   const char *subject, const char *node, const char *detail);
/* Has every round seen it for @delay, and does the log lack it? */
bool qm__problem_has_lasted(qm_inspection *in, int64_t delay, qm_ev_type type,
                            const char *subject, int64_t *ret_since);
/* Records it then. */
void
qm__problem_seen(qm_inspection *in, int64_t delay, qm_ev_type type,
                 const char *subject, const char *node, const char *detail);
/* Records the end @type, if the problem is open and at least @age old. */
void qm__problem_gone(qm_inspection *in, int64_t age, qm_ev_type type,
                      const char *subject);

/* Reports the VMs that Pacemaker restarts again and again. */
void qm__inspect_restarts(qm_inspection *in, const qm_cib *cib);

/* Records standby, and nodes that leave and join; after their failures. */
void qm__inspect_membership(qm_inspection *in, const qm_status *status);

/* The errands; each gets its qm_inspection. */
void qm__inspect_cluster(void *inspection);
void qm__inspect_links(void *inspection);
void qm__inspect_storage(void *inspection);

/* Records the fencings that the log has lacked for @delay.  It waits for
 * nothing, and is due early only if one is pending. */
void qm__inspect_notes(qm_inspection *in, const qm_cib *cib, int64_t delay);

#endif
