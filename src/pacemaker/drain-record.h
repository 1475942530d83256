/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_DRAIN_RECORD_H
#define QM_PACEMAKER_DRAIN_RECORD_H

/*
 * The resources that ran on a node before it was drained.  They are a permanent
 * node attribute, so every node can read them, also after a restart.
 */
#include "pacemaker/model/cib-model.h"
#include "pacemaker/model/status-model.h"

/* Resource ids; empty: none are recorded. */
GStrv qm__drain_record_read(const qm_cib *cib, const char *node);
/* Records @resources (ids), together with those of a recent unfinished drain
 * unless @anew.  An empty list removes the record. */
bool
qm__drain_record_write(const qm_cib *cib, const char *node,
                       const GPtrArray *resources, bool anew, GError **error);

/* The pure part: the new value; NULL: remove it.  @before may be NULL. */
char *qm__drain_record_text(const char *before, const GPtrArray *resources,
                            int64_t now_s);

/* Where a resource is, by what crm_mon prints. */
typedef enum {
    QM_IS_NOWHERE,
    QM_IS_THERE, /* on the given node */
    QM_IS_ELSEWHERE
} qm_location;
qm_location qm__resource_location(const qm_status *state, const char *resource,
                                  const char *node);

/* How many of @noted have returned to @node between two status reports?
 * @stayed gets those that run elsewhere or have stopped. */
unsigned qm__drain_count_returned(const GStrv noted, const char *node,
                                  const qm_status *before,
                                  const qm_status *after, GPtrArray *stayed);

#endif
