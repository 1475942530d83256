/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_REMOTE_DISKS_H
#define QM_REMOTE_DISKS_H

/*
 * What an I/O error of a hard disk does to a domain.
 */
#include "vm.h"

/* @xml with its disks set to pause the guest on errors; the caller frees.
 * NULL: it has none.  @uri: libvirt's, or NULL. */
char *
qm__disks_pause_on_error(const char *uri, const char *xml, int64_t deadline);

/* What that function would add to a running domain, a line for each writable
 * disk. */
GStrv qm__disks_deferred(const char *uri, const char *xml, int64_t deadline);

typedef struct {
    /* Of the files and pool volumes on a shared file system: */
    bool failed;    /* one has an I/O error */
    bool cached;    /* one is written through the host's page cache */
    bool unflushed; /* one has cache='unsafe' */
    /* Of all disks: an error may have cost writes in the page cache. */
    bool lost_writes;
} qm_remote_disks;

bool qm__vm_remote_disks(qm_vm *vm, int64_t deadline, qm_remote_disks *ret,
                         GError **error);
/* Can a guest that an I/O error has paused continue once its storage works
 * again?  True also if libvirt cannot tell now. */
bool qm__vm_can_retry(qm_vm *vm, int64_t deadline);

#endif
