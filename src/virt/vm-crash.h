/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_CRASH_H
#define QM_VM_CRASH_H

/*
 * Detects a guest that cannot continue although its QEMU still runs.
 */
#include "health-report.h"
#include "vm.h"

/*
 * @ret_crash: the kind of crash, or QM_GUEST_UNKNOWN for a guest that may be
 * alive.  A crash must last for five seconds, unless it is of the kind @known
 * from an earlier call.  BUSY: a core dump is in progress, or QEMU hangs.
 */
bool qm__vm_find_crash(qm_vm *vm, qm_guest_health known, int64_t deadline,
                       qm_guest_health *ret_crash, GError **error);
/* Is QEMU in a state that looks like a crash right now?  False if unknown. */
bool qm__vm_looks_crashed(qm_vm *vm, int64_t deadline);

/* --- pure parts; what is not understood counts as alive ------------------- */

typedef enum {
    QM_VCPU_ALIVE,
    QM_VCPU_STOPPED,  /* halted with interrupts disabled */
    QM_VCPU_AT_RESET, /* never started, or its registers are encrypted */
    QM_VCPU_IN_KERNEL /* runs with interrupts enabled: its APIC decides */
} qm_vcpu_state;

/* From QEMU's replies to "info registers" and "info lapic" on x86. */
qm_vcpu_state qm__vcpu_state(const char *registers);
bool qm__apic_is_off(const char *lapic);
/* From a run state of query-status. */
qm_guest_health qm__crash_of_run_state(const char *status);

#endif
