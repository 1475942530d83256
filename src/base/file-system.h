/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_FILE_SYSTEM_H
#define QM_FILE_SYSTEM_H

/*
 * What kind of file system a path lies on, and whether locks hold there
 * between hosts.
 */
#include <glib.h>

typedef enum {
    QM_FS_UNKNOWN, /* no such path: errno */
    QM_FS_LOCAL,
    QM_FS_SHARED, /* NFS, SMB, or a cluster's */
    QM_FS_FUSE,   /* anything */
} qm_fs_kind;

/* If its server hangs, the mount table answers after a few seconds. */
qm_fs_kind qm__fs_kind(const char *path);

typedef enum {
    QM_LOCKS_FINE, /* as far as the mount's options tell */
    QM_LOCKS_KEPT, /* a host that died keeps them until it is back */
    QM_LOCKS_OWN,  /* other hosts do not see them */
} qm_fs_locks;

/* Only the table of mounts is read: a server that hangs hangs nobody.  @table:
 * NULL: this process's.  @ret_mount: where that is mounted; caller frees. */
qm_fs_locks
qm__fs_locks_at(const char *path, const char *table, char **ret_mount);

#endif
