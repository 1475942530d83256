/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_VAULT_EDIT_H
#define QM_OPS_VAULT_EDIT_H

/*
 * Changes what a VM's next start uses.
 */
#include <quickmig/vault.h>
#include "ops/remote/remote.h"

typedef enum {
    QM_EDIT_XML,
    QM_EDIT_FROM_RUNNING, /* keep the running guest's device changes */
    QM_EDIT_NEW_DISKS,    /* accept other LUNs at the disks' addresses */
    QM_EDIT_OLD_DISKS,    /* discard what was written to a snapshot */
    QM_EDIT_NOTED_DISKS,  /* start from the recorded snapshot */
    QM_EDIT_NEW_FIRMWARE, /* discard the UEFI variables and TPM state */
} qm_edit_action;

typedef struct {
    const char *vm;
    qm_edit_action action;
    const char *xml; /* file with the new XML; NULL: use the callbacks */
    bool no_check;   /* of the vault's size, and by libvirt */
    bool (*edit)(void *opaque, const char *old, char **ret, GError **error);
    /* The edited XML was rejected: call edit again? */
    bool (*edit_again)(void *opaque, const GError *why);
    void *opaque;
    /* Set by the operation: the editor runs on the caller's node, between two
     * requests to the VM's. */
    const char *old;  /* what was edited; NULL: replace whatever is there */
    const char *text; /* the new XML; NULL: only read it */
} qm_vault_edit_request;

typedef struct {
    qm_vault_info info; /* with the VM's new name */
    bool changed;
    /* Only between those requests: */
    char *xml;     /* that was read */
    bool rejected; /* the failure is the new XML's fault */
} qm_vault_edit_result;

bool qm__op_vault_edit(const qm_op_context *ctx,
                       const qm_vault_edit_request *request,
                       qm_vault_edit_result *ret, GError **error);

extern const qm_remote_op qm__remote_edit;

#endif
