/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_MOVE_CONSTRAINTS_H
#define QM_OPS_MOVE_CONSTRAINTS_H

/*
 * What becomes of a move's location constraint after the migration.
 */
#include "move.h"
#include "pacemaker/cib.h"

/* Those of @resources (char *) whose constraints must stay, because others
 * would move them away again; none if unknown.  Unless @for_now, makes
 * them permanent and warns of each. */
GPtrArray *qm__moves_to_keep(const qm_op_context *ctx,
                             const GPtrArray *resources, bool for_now);
/* Removes the constraints that move @resources to @to, and no others.  Warns on
 * failure. */
void qm__moves_withdraw(const qm_op_context *ctx, const GPtrArray *resources,
                        const char *to);
/* Does both in one update, for commands that have died.  It does not disturb
 * one that still runs.  CONFLICT: the configuration has changed since @cib. */
bool
qm__moves_finish(const qm_cib *cib, const GPtrArray *resources, GError **error);

#endif
