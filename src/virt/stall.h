/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_STALL_H
#define QM_STALL_H

/*
 * Why a VM on this node waits for its storage, as its last monitor found.
 */
#include "health-report.h"

#define QM_STALL_IO_ERROR "paused: I/O error on a disk"
#define QM_STALL_NO_SPACE "paused: no space for " /* and the disks */

/* @kind: QM_GUEST_IO_ERROR or QM_GUEST_NO_STORAGE.  @text: "paused: no space
 * for vda".  Needs no lock.  Returns whether that is new. */
bool qm__stall_set(const uint8_t *uuid, uint64_t generation,
                   qm_guest_health kind, const char *text);
void qm__stall_clear(const uint8_t *uuid);
/* QM_GUEST_UNKNOWN: it does not wait.  @ret_text may be NULL; caller frees. */
qm_guest_health
qm__stall_get(const uint8_t *uuid, uint64_t generation, char **ret_text);

/* vm-orphan.c: the paths that its QEMU has open.  Neither libvirt nor their
 * file systems are queried.  NULL: it has no QEMU. */
GStrv qm__vm_open_files(const uint8_t *uuid, bool only_writable);

#endif
