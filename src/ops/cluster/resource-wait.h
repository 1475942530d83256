/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_RESOURCE_WAIT_H
#define QM_OPS_RESOURCE_WAIT_H

/*
 * Waits for the probes, start or stop of a resource.
 */
#include "ops/op.h"
#include "pacemaker/change.h"
#include "pacemaker/cib.h"
#include "pacemaker/placement.h"
#include "pacemaker/model/cib-model.h"

/* What nodes have to see of a resource. */
typedef struct {
    const char *id;
    const char *provider; /* of the probing agent; NULL: any */
    const char *node;     /* where it is; NULL: nowhere */
} qm_expected_probe;

/* Waits until every online node has probed the resource.  REFUSED: a node's
 * result is not the expected one. */
bool
qm__await_expected(const qm_op_context *ctx, const qm_expected_probe *sight,
                   int64_t deadline, GError **error);
/* The pure part.  @ret_done: all have probed it. */
bool qm__check_expected(const qm_cib *cib, const qm_expected_probe *sight,
                        bool *ret_done, GError **error);

typedef enum {
    QM_AWAIT_STARTED,
    QM_AWAIT_STOPPED,
} qm_await;

/* Waits until the resource is active on one node, or on none, with no action
 * pending.  A failure ends the wait.  @ret_node: where; NULL if stopped. */
bool qm__await_resource(const qm_op_context *ctx, const char *id, qm_await what,
                        int64_t deadline, char **ret_node, GError **error);

#endif
