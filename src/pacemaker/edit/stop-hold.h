/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_STOP_HOLD_H
#define QM_PACEMAKER_STOP_HOLD_H

/*
 * A hold makes Pacemaker block a resource whose stop fails, instead of fencing
 * its node.  Each node sets and removes its own.
 */
#include <quickmig/error.h>
#include <quickmig/record.h>
#include "pacemaker/model/cib-model.h"

/* REFUSED: the administrator has chosen another on-fail for the stop. */
bool qm__stop_hold_set(const char *resource, const qm_node *node,
                       int64_t deadline, GError **error);
bool qm__stop_hold_exists(const qm_cib *cib, const char *resource,
                          const qm_node *node);
/* CONFLICT: the failed stop is still recorded, so the node would be fenced.
 * BUSY: a stop is pending. */
bool qm__stop_hold_remove(const char *resource, const qm_node *node,
                          int64_t deadline, GError **error);
/* The exit reason of the failed stop that a hold covers; NULL: there is none.
 */
const char *qm__stop_hold_reason(const qm_cib *cib, const char *resource);

#endif
