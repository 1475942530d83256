/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_STORAGE_OWNER_H
#define QM_OPS_STORAGE_OWNER_H

/*
 * engine/integrity/ownership.h, for commands that store a definition.
 */
#include "ops/op.h"

/* REFUSED, also with --force: a disk of @xml, or @vault, belongs to another VM
 * of the cluster.  @replace: the VM in @vault is overwritten on purpose. */
bool qm__check_owner(const qm_op_context *ctx, const char *xml,
                     const char *vault, bool replace, GError **error);

#endif
