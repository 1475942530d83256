/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_DRAIN_H
#define QM_OPS_DRAIN_H

/*
 * Empties a node for maintenance, and brings its VMs back.  Both operations
 * fork: see qm__batch_init().
 */
#include "move-batch.h"

typedef struct {
    const char *node;
    qm_batch_options batch;
    bool stay; /* undrain: do not migrate the VMs back */
} qm_drain_request;

/* True: the node is in standby and safe to switch off.  @ret_moved: how many
 * VMs it had. */
bool qm__op_drain(const qm_op_context *ctx, const qm_drain_request *request,
                  unsigned *ret_moved, GError **error);

typedef struct {
    bool up;        /* false: the node was found unable to run VMs */
    unsigned moved; /* VMs that returned */
    GStrv
        stayed; /* resources that did not; the caller frees.  NULL: no result */
} qm_undrain_result;

/* REFUSED, with a result: some VMs did not return. */
bool qm__op_undrain(const qm_op_context *ctx, const qm_drain_request *request,
                    qm_undrain_result *ret, GError **error);

/* NOT_FOUND: the cluster has no such node. */
bool
qm__require_node(const qm_op_context *ctx, const char *name, GError **error);

#endif
