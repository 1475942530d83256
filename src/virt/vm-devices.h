/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_DEVICES_H
#define QM_VM_DEVICES_H

/*
 * Devices that come and go while the domain runs.  Not in any definition:
 * libvirt has none of these domains.
 */
#include "vm.h"
#include "domain/disks.h"

/* @device: its XML. */
bool
qm__vm_attach(qm_vm *vm, const char *device, int64_t deadline, GError **error);
/* Asks the guest to let go of it, which may take its time, or never happen:
 * look at the domain's XML. */
bool
qm__vm_detach(qm_vm *vm, const char *device, int64_t deadline, GError **error);

/* Disk @target of the running domain; *@ret NULL: it has none. */
bool qm__vm_disk(qm_vm *vm, const char *target, int64_t deadline, qm_disk **ret,
                 GError **error);

#endif
