/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_UNPROTECT_RELEASE_DISKS_H
#define QM_UNPROTECT_RELEASE_DISKS_H

/*
 * Ends the reservations of a VM's LUNs, which outlast its shutdown, so that
 * other programs can write to them.  The next start reserves them again.
 */
#include "domain/domxml.h"
#include "ops/remote/remote.h"
#include "ops/lookup/vault-access.h"

typedef struct {
    const char *vm;
} qm_release_request;

typedef struct {
    qm_vault_info info;
} qm_release_result;

/* For qm__remote_run().  REFUSED: the VM is not off. */
extern const qm_remote_op qm__remote_release;

/* The caller has acquired the vault, whose record is OFF. */
bool qm__release_disks(const qm_op_context *ctx, const qm_vm_ref *target,
                       const qm_domxml *dom, uint16_t node_id, GError **error);
/* Acquires the vault of a VM that is off, and releases its disks meanwhile.
 * @ret_xml: its definition; may be NULL. */
bool qm__release_vm(const qm_op_context *ctx, const qm_vm_ref *target,
                    qm_vault_info *ret_info, char **ret_xml, GError **error);

#endif
