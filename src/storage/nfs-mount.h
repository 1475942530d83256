/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NFS_MOUNT_H
#define QM_NFS_MOUNT_H

/*
 * This host's NFS mounts, and the names under which it is their servers'
 * client.  No server is contacted.
 */
#include <glib.h>

typedef struct {
    char *dir;     /* the mount point */
    char *address; /* of the server, numeric */
    unsigned port, major, minor;
    unsigned lease_s;
    const char *obstacle; /* why no lease can be ended here; NULL: none */
} qm_nfs_mount;

/* GPtrArray of qm_nfs_mount, from the texts of /proc/self/mounts and
 * /proc/self/mountstats.  Pure. */
GPtrArray *qm__nfs_mounts_parse(const char *mounts, const char *stats);
/* Those that hold one of @paths, each once; NULL: all. */
GPtrArray *qm__nfs_mounts(const GPtrArray *paths);
/* The client owners of this host's mounts, as the kernel builds them.  Empty
 * if it has none, or if it would continue to write after losing its lease. */
GStrv qm__nfs_own_owners(void);

#endif
