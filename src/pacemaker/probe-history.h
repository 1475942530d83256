/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PROBE_HISTORY_H
#define QM_PROBE_HISTORY_H

/*
 * Pacemaker records a probe that finds a resource running twice: as its last
 * action and as its last failure.  The second entry lacks the digest that tells
 * reloadable parameters from others, so any change would restart the resource.
 */
#include <stdbool.h>
#include <stdint.h>
#include <quickmig/error.h>
#include "base/xml-walk.h"

/* An XPath for that entry of @resource on @node, which no later result matches.
 * NULL: there is none, or it has no effect any more.  Pure; the caller frees.
 */
char *
qm__probe_duplicate_find(xmlNode *cib, const char *resource, const char *node);
/* Removes it.  That aborts the transition in progress. */
bool
qm__probe_duplicate_remove(const char *xpath, int64_t deadline, GError **error);

#endif
