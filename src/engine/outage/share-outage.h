/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SHARE_OUTAGE_H
#define QM_SHARE_OUTAGE_H

/*
 * Finds a mount whose server does not respond; NULL: there is none.  Each mount
 * costs one request, or a few seconds when an outage begins.  Caller unrefs.
 */
#include "base/share.h"
#include "engine/engine.h"
#include "engine/local.h"

/* Among the files that the VM's QEMU has open. */
qm_mount *qm__outage_of_guest(const uint8_t *uuid);
/* Among those, its @vault, and the disks of its definition. */
qm_mount *qm__outage_of_vm(const uint8_t *uuid, const char *vault);
/* Is it starting, arriving or exiting?  Then QEMU or libvirt may be waiting for
 * a disk that is not among QEMU's open files. */
bool qm__guest_is_in_transit(const qm_local *vm);
/* Among the disks that the guest writes to. */
qm_mount *qm__outage_of_disks(const qm_local *vm, const char *vault);
/* Among all mounts: any of them can block libvirtd. */
qm_mount *qm__outage_of_node(void);
/* One that responds, but has no space for the guest's writes. */
qm_mount *qm__full_mount_of_guest(const uint8_t *uuid);
/* Does it respond, and could it store @bytes more without being full? */
bool qm__has_space(const char *path, uint64_t bytes);

/* Only the VM's UUID and generation.  False: this node has never seen the VM.
 */
bool qm__engine_identify(const qm_engine *e, qm_local *ret);
/* May the action still wait for a server? */
bool qm__engine_is_patient(qm_engine *e);
/* Has it waited long enough for one that still does not respond? */
bool qm__engine_outage_lasts(qm_engine *e);

/* action/without-vault.c.  Does the guest run here, as far as its note, its
 * process and its gates show, while a file server keeps it waiting?  @why: what
 * the monitor has failed with; NULL: nothing yet, and only the guest's files
 * count. */
bool qm__engine_is_stalled(qm_engine *e, const GError *why);
/* Like qm__engine_vouched(), but only if libvirt confirms it. */
bool qm__engine_is_live(qm_engine *e, GError **error);

/* A hanging mount of the VM's disks whose server knows nothing of QEMU's locks.
 */
qm_mount *qm__outage_without_locks(const char *vault);

/* Has this node asked to be fenced, because it has lost its storage? */
bool qm__engine_awaits_fencing(const qm_engine *e);

#endif
