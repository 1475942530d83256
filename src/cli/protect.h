/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_PROTECT_H
#define QM_CLI_PROTECT_H

/*
 * What protect and unprotect share: changes of the CIB, and waiting for what
 * Pacemaker makes of them.
 */
#include "ops/op.h"
#include "pacemaker/change.h"
#include "pacemaker/cib.h"
#include "pacemaker/placement.h"
#include "protection.h"
#include "reach.h"

/* What nodes have to see of a resource. */
typedef struct {
    const char *id;
    const char *provider; /* of the agent that looks; NULL: any */
    const char *node;     /* where it is; NULL: nowhere */
} cli_sight;

/* Until every node that is online has looked for the resource.  REFUSED: it is
 * not so, with the node and what it said. */
bool cli_await_sight(const qm_op_context *ctx, const cli_sight *sight,
                     int64_t deadline, GError **error);
/* The pure part.  @ret_done: all have looked. */
bool cli_judge_sight(xmlNode *cib, const cli_sight *sight, bool *ret_done,
                     GError **error);
/* The same, of one that must be nowhere. */
bool cli_await_probes(const qm_op_context *ctx, const char *id,
                      int64_t deadline, GError **error);
bool
cli_judge_probes(xmlNode *cib, const char *id, bool *ret_done, GError **error);

typedef enum {
    CLI_AWAIT_STARTED,
    CLI_AWAIT_STOPPED,
} cli_await;

/* Until the resource is active on one node, or nowhere, and nothing goes on;
 * its failure ends the wait.  @ret_node: where; NULL when stopped. */
bool cli_await_resource(const char *id, cli_await what, int64_t deadline,
                        char **ret_node, GError **error);

#endif
