/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_HANDOVER_H
#define QM_OPS_HANDOVER_H

/*
 * A running guest changes hands with its memory, between libvirt and the
 * cluster.  quickmig-handover does it, which goes on to its end whatever
 * becomes of this command; the same command then finds what it left.
 */
#include "base/xml-walk.h"
#include "op.h"

typedef enum {
    QM_HANDOVER_UNKNOWN, /* it could not be asked */
    QM_HANDOVER_NOWHERE, /* not on this node */
    QM_HANDOVER_PLAIN,   /* libvirt's, on this node */
    QM_HANDOVER_GATED,   /* quickmig's, on this node */
    QM_HANDOVER_SAVED,   /* its memory is in its vault */
} qm_handover_state;

/* @action: see resource-agents/handover.c.  @params: "NAME=VALUE"; NULL: those
 * of the resource.  @ret_guest: where it is afterwards, also if that failed. */
bool qm__handover(const qm_op_context *ctx, const char *action,
                  const char *resource, const char *const *params,
                  qm_handover_state *ret_guest, GError **error);

/* --- its resource meanwhile ---------------------------------------------- */

/* Does Pacemaker leave it alone, as a command that was cut off has left it? */
bool qm__resource_is_held(xmlNode *cib, const char *id);
/* Pacemaker neither starts, stops nor monitors it, and has nothing under way:
 * until qm__resource_release().  Failed: it is as before. */
bool qm__resource_hold(const qm_op_context *ctx, const char *id,
                       int64_t deadline, GError **error);
bool qm__resource_release(const char *id, GError **error);
/* Pacemaker forgets what it knew, and every node looks anew with the agent of
 * @provider: it has to be on @node only; NULL: nowhere. */
bool qm__reprobe(const qm_op_context *ctx, const char *id, const char *provider,
                 const char *node, int64_t deadline, GError **error);

#endif
