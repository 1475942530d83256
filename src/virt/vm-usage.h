/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_USAGE_H
#define QM_VM_USAGE_H

/*
 * What a running guest uses.  Each value is 0 or empty if libvirt lacks it.
 */
#include "vm.h"

typedef struct {
    unsigned vcpus;       /* online */
    unsigned cpu_percent; /* of these, during a quarter of a second */
    uint64_t memory;      /* bytes, after ballooning */
    uint64_t memory_used; /* by the guest's own count, else of the host's */
    GStrv addresses;      /* IP, without loopback and link-local ones */
} qm_usage;

bool qm__vm_usage(qm_vm *vm, int64_t deadline, qm_usage *ret, GError **error);

#endif
