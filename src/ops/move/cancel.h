/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_CANCEL_H
#define QM_OPS_CANCEL_H

/*
 * Cancels a migration, from any node.
 */
#include "hints/job.h"
#include "ops/op.h"

/* @ret: the source's last report.  NOT_FOUND: @vm is not migrating.  REFUSED:
 * the migration is already committed. */
bool qm__op_cancel(const qm_op_context *ctx, const char *vm, qm_job *ret,
                   GError **error);

#endif
