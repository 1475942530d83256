/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_OVERLAP_H
#define QM_OPS_OVERLAP_H

/*
 * Which operations may run together, and how one is cancelled from any node.
 */
#include "op.h"
#include "registry.h"

/* Pure: may the command @name begin beside @other?  @subject may be NULL. */
bool qm__op_may_overlap(const char *name, const char *subject,
                        const qm_running_op *other);
/* For a command, not for the operations that it consists of.  BUSY: it may not.
 */
bool qm__op_admit(const char *name, const char *subject, GError **error);

bool qm__op_is_cancellable(const qm_running_op *op);
/* The oldest such operation with this ID, subject or name; or NULL. */
const qm_running_op *
qm__op_find_cancellable(const GArray *ops, const char *what);
/* Waits for its end.  REFUSED: it has finished first. */
bool qm__op_cancel_running(const qm_op_context *ctx, const qm_running_op *op,
                           GError **error);
/* "backup of web on n1".  The caller frees. */
char *qm__op_describe(const qm_running_op *op);

#endif
