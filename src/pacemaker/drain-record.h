/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_DRAIN_RECORD_H
#define QM_PACEMAKER_DRAIN_RECORD_H

/*
 * What ran on a node before it was drained: an attribute of that node in the
 * CIB, so that each node knows it, and whatever is switched off meanwhile.
 */
#include "base/xml-walk.h"

/* Ids of resources; empty: none is noted. */
GStrv qm__drain_record_read(xmlNode *cib, const char *node);
/* @resources: ids.  With those that are noted already, if that was lately: of a
 * drain that did not come to its end.  @anew: without them; none: the note
 * goes. */
bool
qm__drain_record_write(xmlNode *cib, const char *node,
                       const GPtrArray *resources, bool anew, GError **error);

/* The pure part: the note's new text; NULL: it goes.  @before may be NULL. */
char *qm__drain_record_text(const char *before, const GPtrArray *resources,
                            int64_t now_s);

/* Where a resource is, by what crm_mon prints. */
typedef enum {
    QM_IS_NOWHERE,
    QM_IS_THERE, /* on the node that was asked about */
    QM_IS_ELSEWHERE
} qm_location;
qm_location qm__resource_location(const char *state, const char *resource,
                                  const char *node);

/* Between two looks, how many of @noted have come back to @node?  @stayed gets
 * those (of @noted) that run elsewhere, or have run and do not any more. */
unsigned qm__drain_count_returned(const GStrv noted, const char *node,
                                  const char *before, const char *after,
                                  GPtrArray *stayed);

#endif
