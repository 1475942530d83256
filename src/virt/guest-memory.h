/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_GUEST_MEMORY_H
#define QM_GUEST_MEMORY_H

#include "vm.h"

/* The current memory size of every active domain on the host of @vm: a
 * GHashTable from the UUID as text to MiB.  Rehearsals are left out, because
 * their guests never run. */
bool
qm__guest_memory(qm_vm *vm, int64_t deadline, GHashTable **ret, GError **error);

#endif
