/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_CLUSTER_RETRY_H
#define QM_OPS_CLUSTER_RETRY_H

/*
 * What a command asks of the cluster in the middle of its work, when it can't
 * just end with an error: without an answer it asks again.
 */
#include "op.h"
#include "pacemaker/placement.h"

/* As qm__placement_look(). */
bool qm__placement_poll(const char *resource, const char *node,
                        qm_placement *ret_placement, qm_place *ret_place,
                        GError **error);

/* As qm__cluster_await_rest().  CANCELLED: an interrupt (interrupt.h). */
bool qm__await_idle(const qm_op_context *ctx, int64_t deadline, GError **error);

/* Takes back what a move has asked for: that @resources (char *) leave @from
 * for @to; NULL: for any node.  Bans stay.  Interrupted twice, it tries once.
 */
bool qm__withdraw_moves(const qm_op_context *ctx, const GPtrArray *resources,
                        const char *from, const char *to, int64_t deadline,
                        GError **error);

#endif
