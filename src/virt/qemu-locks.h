/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_QEMU_LOCKS_H
#define QM_QEMU_LOCKS_H

/*
 * QEMU's locks on image files that a file server has dropped.
 */
#include "vm.h"

/* QEMU's open files that have lost their locks; the caller unrefs the array.
 * TIMEOUT: a server does not respond.  BUSY: another process uses an image.
 * Other errors: a disk's descriptor is unusable for another reason. */
bool qm__qemu_locks_find_lost(qm_vm *vm, GPtrArray **ret, GError **error);
/* Locks them again, which lets QEMU write: this node must own the VM, and the
 * guest must be paused.  The same errors. */
bool qm__qemu_locks_renew(const GPtrArray *lost, GError **error);

#endif
