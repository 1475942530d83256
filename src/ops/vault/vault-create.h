/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_VAULT_CREATE_H
#define QM_OPS_VAULT_CREATE_H

/*
 * Creates a vault, but not its cluster resource.
 */
#include <quickmig/vault.h>
#include "domain/domxml.h"
#include "ops/op.h"

typedef struct {
    const char *vault;  /* address */
    const char *xml;    /* file with the domain XML */
    unsigned preflight; /* qm_preflight_flag */
    bool force;         /* overwrite an old vault or other data */
} qm_vault_create_request;

typedef struct {
    qm_url *url;
    char *xml;
    qm_domxml *dom;
    GPtrArray *checks;   /* qm_disk_check */
    GPtrArray *warnings; /* char *; also reported through the context */
    qm_vault_info info;
    char *resource;  /* the suggested id */
    char *crm, *pcs; /* commands that create the resource */
} qm_vault_create_result;

/* Zero @ret before the call, and clear it even on failure. */
bool qm__op_vault_create(const qm_op_context *ctx,
                         const qm_vault_create_request *request,
                         qm_vault_create_result *ret, GError **error);
void qm__vault_create_result_clear(qm_vault_create_result *result);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_vault_create_result,
                                 qm__vault_create_result_clear)

#endif
