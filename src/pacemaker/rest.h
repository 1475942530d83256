/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_REST_H
#define QM_REST_H

/*
 * Has the cluster come to rest: does Pacemaker do nothing, and want nothing?
 */
#include <stdint.h>
#include <quickmig/error.h>

/* Between two checks of a result: sleeps until the CIB's notifications show
 * that the running actions have ended, for 2 s at most. */
void qm__cluster_await_news(int64_t deadline);

/* One look: is nothing left to do, and nothing under way?  @resource: of it
 * alone; NULL: of all. */
bool qm__cluster_rests(const char *resource, int64_t deadline, bool *ret_rest,
                       GError **error);
/* Until Pacemaker has done all that the configuration as it is asks for: a
 * parameter that was changed has been told to its resource, too, which a stop
 * is called with.  TIMEOUT: it has not until @deadline. */
bool qm__cluster_await_rest(int64_t deadline, GError **error);

/* The same of one resource: whatever goes on with the others. */
bool qm__cluster_await_rest_of(const char *resource, int64_t deadline,
                               GError **error);

typedef enum {
    QM_DC_UNKNOWN,
    QM_DC_IDLE,
    QM_DC_SCHEDULING, /* until the scheduler has seen every change */
    QM_DC_BUSY,
} qm_dc_state;

qm_dc_state qm__dc_state(int64_t deadline);
/* Is a migrate_to running, or is the CIB too busy to answer? */
bool qm__cluster_is_migrating(int64_t deadline);

/* The pure part.  @cib: the whole CIB, as text; @graph: what Pacemaker would do
 * then, as crm_simulate saves it.  @resource NULL: of all. */
bool qm__rest_judge(const char *cib, const char *graph, const char *resource,
                    bool *ret_rest, GError **error);

#endif
