/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_EVENTS_EVENT_LOG_H
#define QM_EVENTS_EVENT_LOG_H

/*
 * This node's copy of the cluster's events.  Any process of root may add to it,
 * and src/node/reporter passes that on to the other nodes.
 *
 * A log is a GPtrArray of qm_ev, oldest first.
 */
#include <quickmig/error.h>
#include "event.h"

/* Makes the directories, and records this node's name.  On a host where that
 * never happened, nothing is recorded. */
bool qm__ev_log_init(const char *self, GError **error);
/* That name, or else the host's.  The caller frees. */
char *qm__ev_self(void);
/* A file in /run/quickmig/events; NULL: the directory.  The caller frees. */
char *qm__ev_run_path(const char *name);

/* What cannot be read is left out. */
GPtrArray *qm__ev_log_load(void);
/* Sorts it, and removes what is duplicate, superseded or too much.  Pure.
 * Returns whether the files should be rewritten. */
bool qm__ev_log_trim(GPtrArray *log);
/* A trimmed log has lost no event after this time.  INT64_MAX: it is empty. */
int64_t qm__ev_log_complete_since(const GPtrArray *log);
/* Loads it, and rewrites the files if that is due. */
GPtrArray *qm__ev_log_compact(void);
/* Whether that has failed, and should be called again although nothing has
 * changed. */
bool qm__ev_log_wants_retry(void);
/* A non-blocking descriptor that is readable after a change; or -1. */
int qm__ev_log_watch(void);

bool qm__ev_log_add(const qm_ev *ev, GError **error);
/* Adds an event of this moment; see qm__ev_new(). */
bool qm__ev_post(qm_ev_type type, const char *subject, const char *node,
                 const char *detail);
/* The same if it ends a problem. */
void qm__ev_resolve(qm_ev_type type, const char *subject, const char *detail);
/* The problems that have not ended: key to the latest qm_ev.  Pure. */
GHashTable *qm__ev_open(const GPtrArray *log);

#endif
