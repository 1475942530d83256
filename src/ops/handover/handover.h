/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_HANDOVER_H
#define QM_OPS_HANDOVER_H

/*
 * Hands a running guest and its memory over between libvirt and the cluster.
 * quickmig-handover does the work and finishes even if this command dies; a
 * repeated command continues from its result.
 */
#include "ops/op.h"
#include "pacemaker/model/cib-model.h"
#include "handover-plan.h"

typedef enum {
    QM_HANDOVER_UNKNOWN, /* the query failed */
    QM_HANDOVER_NOWHERE, /* not on this node */
    QM_HANDOVER_PLAIN,   /* libvirt's, on this node */
    QM_HANDOVER_GATED,   /* quickmig's, on this node */
    QM_HANDOVER_SAVED,   /* its memory is in its vault */
} qm_handover_state;

/* @action: see resource-agents/handover.c.  @params: "NAME=VALUE"; NULL: those
 * of the resource.  @ret_guest: where it is afterwards, also if that failed.
 * The guest's pause is added to @plan, which may be NULL. */
bool
qm__handover(const qm_op_context *ctx, const char *action, const char *resource,
             const char *const *params, qm_handover_plan *plan,
             qm_handover_state *ret_guest, GError **error);

/* --- its resource meanwhile ---------------------------------------------- */

/* Is it in maintenance, as an interrupted command leaves it? */
bool qm__resource_is_held(const qm_cib *cib, const char *id);
/* Puts it into maintenance until qm__resource_release(), and waits for pending
 * actions.  A node that begins to shut down meanwhile waits for the release, if
 * it runs quickmigd.  On failure nothing is changed. */
bool qm__resource_hold(const qm_op_context *ctx, const char *id,
                       int64_t deadline, GError **error);
bool qm__resource_release(const char *id, GError **error);
void qm__resource_release_or_warn(const qm_op_context *ctx, const char *id);
/* Clears its history and has every node probe it with the agent of @provider.
 * It must be found on @node only; NULL: nowhere. */
bool qm__reprobe(const qm_op_context *ctx, const char *id, const char *provider,
                 const char *node, int64_t deadline, GError **error);

#endif
