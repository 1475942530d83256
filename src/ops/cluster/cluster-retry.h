/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_CLUSTER_RETRY_H
#define QM_OPS_CLUSTER_RETRY_H

/*
 * Cluster calls that are retried, for operations that cannot simply fail
 * halfway.
 */
#include "ops/op.h"
#include "pacemaker/placement.h"

/* As qm__placement_look(). */
bool qm__placement_poll(const char *resource, const char *node,
                        qm_placement *ret_placement, qm_place *ret_place,
                        GError **error);

/* As qm__cluster_await_rest().  CANCELLED: through @ctx. */
bool qm__await_idle(const qm_op_context *ctx, int64_t deadline, GError **error);

/* Removes the constraints that move @resources (char *) from @from to @to
 * (NULL: any node).  Bans stay.  If @ctx is abandoned, tries only once. */
bool qm__withdraw_moves(const qm_op_context *ctx, const GPtrArray *resources,
                        const char *from, const char *to, int64_t deadline,
                        GError **error);

#endif
