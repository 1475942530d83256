/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_LOAD_H
#define QM_VM_LOAD_H

/*
 * How busy a guest is: its dirty rate, and its vCPU threads.  These calls go to
 * QEMU's monitor, because libvirt's own wait for the end of a migration.
 */
#include "throttle.h"
#include "vm.h"

/* QEMU samples the guest's memory now and after @seconds (1 to 60). */
bool qm__vm_sample_begin(qm_vm *vm, unsigned seconds, int64_t deadline,
                         GError **error);
/* The memory that changed between these samples, in bytes/s.  BUSY: not yet. */
bool qm__vm_sample_result(qm_vm *vm, int64_t deadline, uint64_t *ret_rate,
                          GError **error);
/* Both, for one second. */
bool qm__vm_dirty_rate(qm_vm *vm, int64_t deadline, uint64_t *ret_rate,
                       GError **error);

/* Bytes of guest memory that have ever been written; the rest is zeros.
 * UINT64_MAX: unknown. */
uint64_t qm__vm_touched_memory(qm_vm *vm);

typedef enum {
    QM_LAUNCH_NONE,  /* libvirt has not begun to start QEMU */
    QM_LAUNCH_BUSY,  /* it is doing so, or does not answer */
    QM_LAUNCH_TALKS, /* it waits for QEMU's monitor */
    QM_LAUNCH_IDLE,  /* QEMU is ready, or libvirt is about to connect to it */
} qm_launch;

qm_launch qm__vm_launch(qm_vm *vm, int64_t deadline);

/* A throttle for its vCPUs.  UNSUPPORTED: QEMU runs on another host. */
bool
qm__vm_throttle(qm_vm *vm, int64_t deadline, qm_throttle **ret, GError **error);

#endif
