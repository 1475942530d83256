/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_STALE_OWNER_H
#define QM_OPS_STALE_OWNER_H

/*
 * A node that is fenced, or cut off from the vault, cannot record that its
 * guest has ended.  The record says RUNNING until the next start.
 */
#include "ops/lookup/vault-access.h"

/* True, with a warning, if that is certainly the case for @record. */
bool qm__warn_if_owner_gone(const qm_op_context *ctx, const qm_vm_ref *ref,
                            const qm_record *record);

#endif
