/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_BLOCK_H
#define QM_VM_BLOCK_H

/*
 * Sizes of a running domain's disks, and libvirt's block copy.
 */
#include "vm.h"

/* @ret_device: of its file or device; may be NULL. */
bool qm__vm_disk_size(qm_vm *vm, const char *target, int64_t deadline,
                      uint64_t *ret_size, uint64_t *ret_device, GError **error);

/* Mirrors the disk to @destination, a <disk>, in the background: the guest
 * never waits for it.  @reuse: it exists; else libvirt creates it. */
bool qm__vm_copy_disk(qm_vm *vm, const char *target, const char *destination,
                      bool reuse, int64_t deadline, GError **error);
/* Bytes.  Both are 0 without a job. */
bool
qm__vm_copy_progress(qm_vm *vm, const char *target, int64_t deadline,
                     uint64_t *ret_done, uint64_t *ret_total, GError **error);
/* Asks libvirt to end the copy; the domain's XML shows when it has.  @pivot:
 * the disk is on the destination afterwards. */
bool qm__vm_end_copy(qm_vm *vm, const char *target, bool pivot,
                     int64_t deadline, GError **error);

#endif
