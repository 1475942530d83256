/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_ROOM_H
#define QM_VM_ROOM_H

/*
 * Guests that wait because their storage is full or has failed.
 */
#include "vm.h"

/* @ret_disks: "vda, vdb", those whose last write found no room; NULL: none.
 * The caller frees. */
bool
qm__vm_no_room(qm_vm *vm, int64_t deadline, char **ret_disks, GError **error);
/* The same for disks with any error.  Both may be outdated: QEMU 7.2 keeps
 * reporting a disk's first error after the guest has resumed. */
bool qm__vm_failed_disks(qm_vm *vm, int64_t deadline, char **ret_disks,
                         GError **error);

#endif
