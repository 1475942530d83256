/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_HANDOVER_H
#define QM_CLI_HANDOVER_H

/*
 * A running guest changes hands with its memory, between libvirt and the
 * cluster.  quickmig-handover does it, which goes on to its end whatever
 * becomes of this command; the same command then finds what it left.
 */
#include "base/xml-walk.h"
#include "ops/op.h"

typedef enum {
    CLI_GUEST_UNKNOWN, /* it could not be asked */
    CLI_GUEST_NOWHERE, /* not on this node */
    CLI_GUEST_PLAIN,   /* libvirt's, on this node */
    CLI_GUEST_GATED,   /* quickmig's, on this node */
    CLI_GUEST_SAVED,   /* its memory is in its vault */
} cli_guest;

/* @action: see resource-agents/handover.c.  @params: "NAME=VALUE"; NULL: those
 * of the resource.  @ret_guest: where it is afterwards, also if that failed. */
bool
cli_handover(const qm_op_context *ctx, const char *action, const char *resource,
             const char *const *params, cli_guest *ret_guest, GError **error);

/* --- its resource meanwhile ---------------------------------------------- */

/* Does Pacemaker leave it alone, as a command that was cut off has left it? */
bool cli_is_held(xmlNode *cib, const char *id);
/* Pacemaker neither starts, stops nor monitors it, and has nothing under way:
 * until cli_release().  Failed: it is as before. */
bool cli_hold(const qm_op_context *ctx, const char *id, int64_t deadline,
              GError **error);
bool cli_release(const char *id, GError **error);
/* Pacemaker forgets what it knew, and every node looks anew with the agent of
 * @provider: it has to be on @node only; NULL: nowhere. */
bool
cli_look_anew(const qm_op_context *ctx, const char *id, const char *provider,
              const char *node, int64_t deadline, GError **error);

#endif
