/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DISK_SUCCESSORS_H
#define QM_DISK_SUCCESSORS_H

/*
 * Files on shared storage to which QEMU may have switched from a disk: the
 * overlay of an external snapshot, or the destination of a block copy.
 */
#include <sys/types.h>
#include "domain/disks.h"

typedef struct {
    const GPtrArray *layers; /* qm_disk: of the writable disks, with paths */
    const GPtrArray *tops;   /* the same disks as QEMU opens them: sources.h */
    const char *vault_dir;   /* NULL: the vault is no directory */
    int64_t after_us;        /* a file that was last modified by then is none */
    uid_t qemu_uid;
    int64_t deadline;
} qm_successor_search;

typedef struct {
    qm_disk *source; /* with its chain, see sources.h; .snapshot: an overlay */
    int64_t mtime_us;
} qm_successor;

/* @ret: qm_successor, the newest first.  TIMEOUT: a disk's server hangs. */
bool qm__successors_find(const qm_successor_search *search, GArray **ret,
                         GError **error);
/* Does a QEMU have the file @path open? */
bool qm__successor_is_in_use(const char *path, int64_t deadline);

#endif
