/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_BASE_DAEMON_H
#define QM_BASE_DAEMON_H

/*
 * This node's quickmigd, as other processes see it.
 */
#include <glib.h>
#include "timeouts.h"

/* It holds this file of the run directory locked. */
#define QM_DAEMON_LOCK   "node.lock"
#define QM_REPORTER_LOCK "reporter.lock" /* likewise; see node/reporter */

#define QM_NODE_SPEED_FILE "migration-speed" /* see qm__node_speed() */

/* The environment of `quickmigd --task`; see node/task.h. */
#define QM_TASK_NAME    "QM_TASK_NAME"
#define QM_TASK_SUBJECT "QM_TASK_SUBJECT"
/* This process's environment with those two.  The caller frees. */
GStrv qm__task_environment(const char *name, const char *subject);

bool qm__daemon_runs(void);
/* Also if it has died: it is expected from its start until its stop, and is
 * started again meanwhile. */
bool qm__daemon_will_run(void);
void qm__daemon_expect(bool expected);
bool qm__reporter_runs(void);
/* The reporter's environment; without one, that of a systemd service.  The
 * caller frees. */
char **qm__reporter_environment(void);
/* Asks its reconciler not to wait for the next periodic pass. */
void qm__reconcile_request(void);
/* Has that happened since the last call? */
bool qm__reconcile_requested(void);

/* The resources whose stop was postponed on this node: engine/action/postpone.c
 * marks them in the state or run directory. */
GStrv qm__postponed_stops(void);
#define QM_POSTPONED_IN(dir, resource)                                         \
    g_build_filename(dir, "postponed", resource, NULL)

/* A VM is started or probed here, or migrating or failing over anywhere, for at
 * least that @time. */
void qm__rush_note(int64_t time);
/* Background work should wait meanwhile. */
bool qm__rush_lasts(void);
#define QM_RUSH_TIME (3 * QM_S)

/* When this node last lost @node, which Pacemaker 2.1 does not record.
 * Wall-clock time; 0: unknown. */
void qm__departure_note(const char *node, int64_t time_us);
int64_t qm__departure_time(const char *node);
/* Of any node. */
int64_t qm__departure_latest(void);
/* migration_speed, as the Node agent has stored it here; NULL: none.  The
 * caller frees. */
char *qm__node_speed(void);

#endif
