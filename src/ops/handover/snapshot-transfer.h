/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_SNAPSHOT_TRANSFER_H
#define QM_OPS_SNAPSHOT_TRANSFER_H

/*
 * libvirt's lists of a VM's snapshots and checkpoints, on their way into its
 * vault at protect, and back at unprotect.
 */
#include "virt/vm.h"
#include "ops/lookup/vault-access.h"

/* Before libvirt's definition is removed.  The vault's record is OFF.  REFUSED:
 * the lists are too long. */
bool qm__snapshots_import(const qm_op_context *ctx, qm_vm *vm,
                          const char *vault, GError **error);
/* Once libvirt has the domain again.  It warns of what is lost.  @hypervisor
 * may be NULL. */
void qm__snapshots_export(const qm_op_context *ctx, const char *vault,
                          const char *hypervisor);

#endif
