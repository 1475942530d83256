/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_VM_SIZE_H
#define QM_PACEMAKER_VM_SIZE_H

/*
 * The parts of a VM's resource that depend on its size: timeouts and
 * utilization.
 */
#include "vault/source-note.h"
#include "draft.h"

/* Seconds, as in the agent's meta-data: crmsh warns below them. */
#define QM_START_TIMEOUT 180 /* migrate_from too */
#define QM_STOP_TIMEOUT  300 /* migrate_to too */
#define QM_TIMEOUT_MAX   86400

/* Timeout for an action that moves the VM's memory, seconds; @advised: what
 * the agent's meta-data advises for a VM that is small. */
unsigned qm__transfer_timeout(uint64_t memory, unsigned advised);

/* The measured rate in bytes a second; 0 (unknown) if it is so low that it
 * reflects an almost empty guest rather than the storage. */
uint64_t qm__rate_of_storage(uint64_t measured);

/* The same at a rate (bytes a second) that was measured; 0: not known. */
unsigned
qm__transfer_timeout_at(uint64_t memory, unsigned advised, uint64_t rate);

/* The timeout of stop and migrate_to, which also end QEMU: that takes @teardown
 * µs (qm__teardown_time()). */
unsigned qm__stop_timeout_at(uint64_t memory, int64_t teardown,
                             unsigned advised, uint64_t rate);

/* Changes the values of @resource in @d that suit the size @from to suit @to.
 * Any other value is an administrator's, and stays.  Pure. */
bool qm__size_edit(qm_draft *d, const char *resource, qm_vm_size from,
                   qm_vm_size to);
/* The same in the cluster.  REFUSED: Pacemaker would then stop a resource. */
bool qm__size_follow(const char *resource, qm_vm_size from, qm_vm_size to,
                     int64_t deadline, GError **error);

#endif
