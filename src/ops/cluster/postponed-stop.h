/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_POSTPONED_STOP_H
#define QM_OPS_POSTPONED_STOP_H

/*
 * What operations do with a resource that Pacemaker has blocked.
 */
#include "ops/op.h"

/* Is it blocked by a postponed stop (engine/action/postpone.h)? */
bool qm__is_postponed(const qm_op_context *ctx, const char *resource);
/* Sets a REFUSED error with the cause, and returns false. */
bool qm__refuse_blocked(const qm_op_context *ctx, const char *resource,
                        GError **error);
/* Lets Pacemaker repeat that stop now, and waits until it has. */
bool
qm__retry_postponed(const char *resource, int64_t deadline, GError **error);
/* Does the blocked @resource only wait for another one's failover? */
bool qm__block_is_brief(const qm_op_context *ctx, const char *resource);

#endif
