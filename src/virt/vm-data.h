/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt's calls that change or copy the data of a domain's disks.
 */
#ifndef QM_VM_DATA_H
#define QM_VM_DATA_H

#include "vm.h"

/* Each with its argument. */
typedef enum {
    QM_VM_SNAPSHOT_INTERNAL, /* a <domainsnapshot> */
    QM_VM_SNAPSHOT_EXTERNAL, /* likewise */
    QM_VM_SNAPSHOT_REDEFINE, /* likewise */
    QM_VM_SNAPSHOT_REVERT,   /* its name */
    QM_VM_SNAPSHOT_DELETE,   /* likewise */
    QM_VM_CHECKPOINT_DELETE, /* likewise */
    QM_VM_FREEZE,            /* "" */
    QM_VM_THAW,              /* "" */
    /* These start a job. */
    QM_VM_COMMIT, /* "vda" for its top image, or "vda PATH" */
    QM_VM_BACKUP, /* a <domainbackup> */
} qm_vm_change;

bool qm__vm_change(qm_vm *vm, qm_vm_change change, const char *argument,
                   int64_t deadline, GError **error);

#endif
