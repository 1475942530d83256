/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_REMOVE_H
#define QM_OPS_REMOVE_H

/*
 * Deletes a VM's resource, constraints and vault.  Its disks stay.
 */
#include <quickmig/vault.h>
#include "ops/remote/remote.h"

typedef struct {
    const char *vm; /* the vault's address completes an interrupted run */
    bool force;     /* power the guest off, even if other VMs are interrupted */
} qm_remove_request;

typedef struct {
    qm_vault_info info;
    char *vault;
    bool vault_is_lun; /* so it was only released */
    bool vault_only;   /* the VM was unprotected, and lives on */
    GStrv disks;
} qm_remove_result;

/* For qm__remote_run().  Clear the result even on failure. */
extern const qm_remote_op qm__remote_remove;
/* Makes a node delete the firmware files of removed VMs now. */
extern const qm_remote_op qm__remote_erase;
QM_DEFINE_RESULT_CLEANUP(qm_remove_result, qm__remote_remove)

#endif
