/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_MOUNTS_H
#define QM_MOUNTS_H

/*
 * Finds the mount of a path without contacting a file server.
 */
#include "file-system.h"

typedef struct {
    char *dir;       /* the mount point */
    char *source;    /* "server:/export" */
    char *device;    /* "0:52"; a mount that replaces this one has another */
    qm_fs_kind kind; /* by the name of its type */
} qm_mount;

void qm__mount_unref(qm_mount *mount);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_mount, qm__mount_unref)

/* All qm_mount of this process, in the order of mounting. */
GPtrArray *qm__mounts_read(void);
/* The same from a text in the format of /proc/self/mountinfo. */
GPtrArray *qm__mounts_parse(const char *text);
/* The shared or FUSE mount that holds @path, which is absolute and contains no
 * symbolic link.  NULL: it is local.  Owned by @mounts. */
qm_mount *qm__mounts_find(const GPtrArray *mounts, const char *path);
/* The same for any path, which need not exist.  The caller unrefs. */
qm_mount *qm__remote_mount(const char *path);

#endif
