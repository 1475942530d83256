/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_FAIL_COUNT_H
#define QM_FAIL_COUNT_H

/*
 * Pacemaker's count of a resource's failures, when it is told of one.
 *
 * Its history gets two entries of such a failure, and it counts both (2.1.5).
 * To correct that afterwards would have it decide anew where the VM is started,
 * so one is taken off before.
 */
#include <stdint.h>
#include <quickmig/error.h>
#include "pacemaker/model/cib-model.h"

typedef struct {
    const char *resource, *node; /* the caller sets only these */
    int before;
    bool told;
    GError *uncounted;
} qm_failure_report;

bool qm__failure_report(qm_failure_report *f, GError **error);
/* Must follow each report, also a failed one.  It can take seconds. */
void qm__failure_correct_count(qm_failure_report *f);

/* Given that the monitor of @resource keeps failing on @node: has Pacemaker
 * forgotten that, although it is configured to recover the resource?  Pure. */
bool qm__failure_is_forgotten(const qm_cib *cib, const char *resource,
                              const char *node);

typedef enum {
    QM_START_NOT_FAILED,
    QM_START_FAILED,
    QM_START_UNDECIDED, /* in progress, or the node's history is not there */
} qm_start_result;

/* Does a failed start keep @resource off @node?  It does not count if it failed
 * for its configuration, or if its on-fail asks for more than a restart.
 * @timed_out: only a start that timed out counts.  Pure. */
qm_start_result qm__failed_start_find(const qm_cib *cib, const char *resource,
                                      const char *node, bool timed_out);
/* By the on-fail of its start.  Pure. */
bool qm__start_may_be_retried(const qm_cib *cib, const char *resource);
/* Has the administrator told Pacemaker how to retry the starts of this existing
 * resource?  Pure. */
bool qm__retries_are_configured(const qm_cib *cib, const char *resource);
/* A failure after which Pacemaker does not try @node again, whatever its fail
 * count is; NULL: none.  Pure. */
const qm_cib_action *
qm__hard_failure(const qm_cib *cib, const char *resource, const char *node);
/* Is that a probe for which the agent was not installed?  Pure. */
bool qm__probe_lacked_agent(const qm_cib *cib, const char *resource,
                            const char *node);
/* Was its last action on @node a probe that could not tell?  Pure. */
bool
qm__probe_failed(const qm_cib *cib, const char *resource, const char *node);
/* Clears the failure of one @operation without an interval.  Other fail counts
 * stay, also those of its group. */
bool qm__failure_clear(const char *resource, const char *node,
                       const char *operation, int64_t deadline, GError **error);

#endif
