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

/* VMs that have a vault, and are about to get their resources. */
typedef struct {
    GPtrArray *resources; /* qm_resource */
    int64_t since_us;     /* wall clock: when the first was checked */
    const char *resource; /* that the VM has already; or NULL */
} qm_newcomers;

/* The same for one more of them; @others may be NULL. */
bool
qm__check_newcomer(const qm_op_context *ctx, const char *xml, const char *vault,
                   const qm_newcomers *others, GError **error);

#endif
