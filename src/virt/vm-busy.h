/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_BUSY_H
#define QM_VM_BUSY_H

/*
 * What others do with a running domain: backups, copies and merges of its
 * disks.  libvirt saves no domain meanwhile, and lets whoever asks for it wait.
 */
#include "vm.h"

/* Is libvirt migrating it to another host?  No domain: no. */
bool qm__vm_migrating(qm_vm *vm, int64_t deadline, bool *ret_migrating,
                      GError **error);

/* The domain's XML as it runs, without secrets.  NOT_FOUND. */
bool
qm__vm_live_xml(qm_vm *vm, int64_t deadline, char **ret_xml, GError **error);
/* @ret_what: "a backup", "a merge of disk vda"; NULL: nothing.  Caller frees.
 */
bool qm__vm_busy(qm_vm *vm, int64_t deadline, char **ret_what, GError **error);
/* Cancels all of it.  The disks stay as they are. */
bool qm__vm_cancel_jobs(qm_vm *vm, int64_t deadline, GError **error);

#endif
