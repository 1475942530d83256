/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_RESIZE_H
#define QM_VM_RESIZE_H

/*
 * A disk that has grown behind its gate.
 */
#include "vm.h"

/* Tells the guest.  IO: QEMU does not know of this size itself. */
bool qm__vm_resize_disk(qm_vm *vm, const char *target, uint64_t size,
                        int64_t deadline, GError **error);
/* Lets QEMU read from the disk that it has at the gate's @socket, so that it
 * connects again where it was disconnected; more than one read may be needed,
 * and what becomes of it is not told. */
bool qm__vm_touch_disk(qm_vm *vm, const char *socket, int64_t deadline,
                       GError **error);

#endif
