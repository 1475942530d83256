/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_CHECKPOINTS_H
#define QM_VM_CHECKPOINTS_H

/*
 * Checkpoints of a domain's disks, by which backup programs save only what has
 * changed.  What was written since is in the disks' own bitmaps; libvirt's list
 * of them ends with the domain.
 */
#include "vm.h"

/* The prefix of the checkpoints and bitmaps of backups. */
#define QM_CHECKPOINT "virtnbdbackup."

/* Each as XML, parents first; never NULL. */
bool
qm__vm_checkpoints(qm_vm *vm, int64_t deadline, GStrv *ret, GError **error);
/* Puts one back into the list.  libvirt refuses it where a bitmap has gone, or
 * was not written to the end. */
bool qm__vm_know_checkpoint(qm_vm *vm, const char *checkpoint, int64_t deadline,
                            GError **error);
/* Takes the one called @name from the list, and leaves the disks alone. */
bool qm__vm_forget_checkpoint(qm_vm *vm, const char *name, int64_t deadline,
                              GError **error);

#endif
