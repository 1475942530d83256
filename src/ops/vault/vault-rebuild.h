/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_VAULT_REBUILD_H
#define QM_OPS_VAULT_REBUILD_H

/*
 * Recreates a lost, damaged or rolled-back vault.
 */
#include <quickmig/record.h>
#include "ops/remote/remote.h"

typedef struct {
    const char *vm;  /* resource id, VM name or vault address */
    const char *xml; /* file with its domain XML; NULL: this node's copy */
    bool force, no_check;
    const char *text; /* the contents of @xml; set by the operation */
} qm_vault_rebuild_request;

typedef struct {
    char *vm, *resource, *vault;
    uint8_t uuid[QM_UUID_LEN];
    qm_record record;
    bool changed;      /* false: the vault was intact */
    char *newer_on;    /* after a failure: a node with a newer copy; or NULL */
    int64_t checked_s; /* when this node's copy was last up to date */
} qm_vault_rebuild_result;

/* Zero @ret before the call, and clear it even on failure. */
bool qm__op_vault_rebuild(const qm_op_context *ctx,
                          const qm_vault_rebuild_request *request,
                          qm_vault_rebuild_result *ret, GError **error);

extern const qm_remote_op qm__remote_rebuild;
QM_DEFINE_RESULT_CLEANUP(qm_vault_rebuild_result, qm__remote_rebuild)

#endif
