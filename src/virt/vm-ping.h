/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_PING_H
#define QM_VM_PING_H

#include "vm.h"

/* Has QEMU read from the disk @target, without blocking its monitor.
 * @ret_answered: a read of that disk completed, or failed, by @until. */
bool qm__vm_ping_disk(qm_vm *vm, const char *target, int64_t until,
                      int64_t deadline, bool *ret_answered, GError **error);

#endif
