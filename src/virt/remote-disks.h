/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_REMOTE_DISKS_H
#define QM_REMOTE_DISKS_H

/*
 * A domain's hard disks that are files or pool volumes on a shared file system.
 */
#include "vm.h"

/* @xml with these disks set to pause the guest on errors; the caller frees.
 * NULL: it has none.  @uri: libvirt's, or NULL. */
char *qm__remote_disks_pause_on_error(const char *uri, const char *xml,
                                      int64_t deadline);

/* What that function would add to a running domain, a line for each disk. */
GStrv
qm__remote_disks_deferred(const char *uri, const char *xml, int64_t deadline);

typedef struct {
    bool failed;    /* some have an I/O error, and no other disk has one */
    bool cached;    /* one is written through the host's page cache */
    bool unflushed; /* one has cache='unsafe' */
} qm_remote_disks;

bool qm__vm_remote_disks(qm_vm *vm, int64_t deadline, qm_remote_disks *ret,
                         GError **error);
/* Can the guest continue once the file server works again? */
bool qm__vm_waits_for_server(qm_vm *vm, int64_t deadline);

#endif
