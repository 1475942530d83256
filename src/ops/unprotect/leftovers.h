/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_LEFTOVERS_H
#define QM_OPS_LEFTOVERS_H

/*
 * What quickmig leaves in a cluster after its last VM.
 */
#include "ops/op.h"

/* The commands that remove it, beginning with @vault (may be NULL).  NULL: a VM
 * is left, or the cluster cannot be read. */
GStrv qm__leftovers(const qm_op_context *ctx, const char *vault);

#endif
