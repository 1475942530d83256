/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_READINESS_H
#define QM_READINESS_H

/*
 * The published results of failover rehearsals.  Pure.
 *
 * Each change of a node attribute runs the scheduler, so a node publishes all
 * its results in one attribute, in batches.
 */
#include <stdint.h>
#include "pacemaker/model/published.h"

#define QM_TOLD_REHEARSALS "quickmig-rehearsals"

typedef enum {
    QM_REHEARSAL_UNVERIFIED, /* not tried, or the attempt was inconclusive */
    QM_REHEARSAL_PASSED,
    QM_REHEARSAL_FAILED, /* a start on that node would have failed */
} qm_rehearsal_state;

typedef struct {
    qm_rehearsal_state state;
    int64_t time;    /* of its start, µs since 1970 on that node; 0: never */
    bool outdated;   /* the definition or the host has changed since, or the
                        periodic repetition is overdue */
    char *reason;    /* one line; NULL only if it passed */
    char *inspected; /* what could only be inspected: "huge pages, PCI device
                        0000:03:00.0"; NULL: everything was rehearsed */
} qm_rehearsal;

void qm__rehearsal_free(qm_rehearsal *rehearsal);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_rehearsal, qm__rehearsal_free)
/* "unverified", "passed" or "failed" */
const char *qm__rehearsal_state_name(qm_rehearsal_state state);
/* It passed and is not outdated: the only result to show as green. */
bool qm__rehearsal_is_ready(const qm_rehearsal *rehearsal);

/* All in µs. */
typedef struct {
    int64_t now;      /* since 1970 */
    int64_t interval; /* between automatic rehearsals; 0: they are off */
    int64_t quiet;    /* since the definition or the host changed */
    int64_t up;       /* since quickmigd started */
    unsigned repeats; /* how many before the last one did not pass either */
} qm_rehearsal_timing;

/* Is an automatic one due?  @last NULL: there was none. */
bool qm__rehearsal_is_due(const qm_rehearsal *last,
                          const qm_rehearsal_timing *timing);

typedef struct qm_readiness qm_readiness;

/* @told must outlive the result.  @now: µs since 1970.  Unreadable attributes
 * count as missing. */
qm_readiness *qm__readiness_read(const qm_told *told, int64_t now);
void qm__readiness_free(qm_readiness *readiness);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_readiness, qm__readiness_free)

/* Never NULL; belongs to @readiness. */
const qm_rehearsal *qm__readiness_get(const qm_readiness *readiness,
                                      const char *node, const char *resource);
/* The attribute's value.  @results: resource to qm_rehearsal.  @interval_s:
 * between automatic rehearsals; 0: they are off.  The caller frees. */
char *qm__rehearsals_format(GHashTable *results, int64_t interval_s);
/* The reverse; @text may be NULL.  Never NULL; unref it. */
GHashTable *qm__rehearsals_parse(const char *text, int64_t now);

#endif
