/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_HOST_H
#define QM_VM_HOST_H

#include "vm.h"

/* Does libvirt use its SELinux driver?  False if unknown. */
bool qm__vm_has_selinux(qm_vm *vm, int64_t deadline);

#endif
