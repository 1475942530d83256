/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <errno.h>
#include <mntent.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/vfs.h>
#include "file-system.h"
#include "share.h"

#define FUSE 0x65735546

/* f_type of statfs(2). */
static const uint32_t shared[] = {
    0x00006969, /* NFS */
    0xff534d42, /* CIFS */
    0xfe534d42, /* SMB 2 */
    0x0000517b, /* SMB */
    0x00c36400, /* Ceph */
    0x01161970, /* GFS2 */
    0x7461636f, /* OCFS2 */
    0x47504653, /* GPFS */
    0x0bd00bd0, /* Lustre */
    0x19830326, /* BeeGFS */
    0x5346414f, /* AFS */
    0x01021997, /* 9p */
};

qm_fs_kind
qm__fs_kind(const char *path)
{
    struct statfs fs;

    if (qm__path_statfs(path, &fs) != 0) {
        g_autoptr(qm_mount) hung =
            errno == ETIMEDOUT ? qm__remote_mount(path) : NULL;

        return hung != NULL ? hung->kind : QM_FS_UNKNOWN;
    }
    for (size_t i = 0; i < G_N_ELEMENTS(shared); i++)
        if ((uint32_t) fs.f_type == shared[i])
            return QM_FS_SHARED;
    return (uint32_t) fs.f_type == FUSE ? QM_FS_FUSE : QM_FS_LOCAL;
}

static bool
is_at_or_below(const char *path, const char *directory)
{
    size_t length = strlen(directory);

    return strcmp(directory, "/") == 0 ||
           (strncmp(path, directory, length) == 0 &&
            (path[length] == '/' || path[length] == '\0'));
}

static bool
says(const struct mntent *m, const char *option, const char *value)
{
    const char *at = hasmntopt(m, option);
    size_t length = strlen(option);

    return at != NULL &&
           (value == NULL ||
            (at[length] == '=' &&
             strcspn(at + length + 1, ",") == strlen(value) &&
             strncmp(at + length + 1, value, strlen(value)) == 0));
}

static qm_fs_locks
judge(const struct mntent *m)
{
    if (strcmp(m->mnt_type, "cifs") == 0 || strcmp(m->mnt_type, "smb3") == 0)
        return says(m, "nobrl", NULL) ? QM_LOCKS_OWN : QM_LOCKS_FINE;
    if (strcmp(m->mnt_type, "nfs") != 0)
        return QM_LOCKS_FINE; /* "nfs4" gives a dead host's locks back */
    if (says(m, "nolock", NULL) || says(m, "local_lock", "all") ||
        says(m, "local_lock", "posix"))
        return QM_LOCKS_OWN;
    return says(m, "vers", "3") || says(m, "vers", "2") ? QM_LOCKS_KEPT
                                                        : QM_LOCKS_FINE;
}

qm_fs_locks
qm__fs_locks_at(const char *path, const char *table, char **ret_mount)
{
    FILE *mounts = setmntent(table != NULL ? table : "/proc/self/mounts", "r");
    g_autofree char *best = NULL;
    qm_fs_locks locks = QM_LOCKS_FINE;
    struct mntent m;
    char text[8192];

    *ret_mount = NULL;
    if (mounts == NULL)
        return QM_LOCKS_FINE;
    while (getmntent_r(mounts, &m, text, sizeof text) != NULL) {
        /* Of two in one place the later one counts. */
        if (!is_at_or_below(path, m.mnt_dir) ||
            (best != NULL && strlen(m.mnt_dir) < strlen(best)))
            continue;
        g_free(best);
        best = g_strdup(m.mnt_dir);
        locks = judge(&m);
    }
    (void) endmntent(mounts); /* always 1 */
    *ret_mount = g_steal_pointer(&best);
    return locks;
}
