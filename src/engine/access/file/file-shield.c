/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A running domain cannot be told to leave its files' owners alone when it
 * ends.  But libvirt skips a file on a read-only mount, so each is mounted onto
 * itself, read-only, until then.  The list is written before the mounts.
 */
#include "config.h"
#include "file-shield.h"
#include <errno.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>
#include "base/key-file.h"
#include "base/runtime.h"
#include "base/share.h"

#define NAME "shield"

typedef struct {
    GStrv paths;
} shield;

static const qm_key keys[] = {QM_KEY("paths", shield, paths), {0}};

static int64_t
run_mount(const qm_io_call *call, void *path)
{
    return mount(path, path, NULL, MS_BIND, NULL) != 0
               ? -1
               : mount(NULL, path, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY,
                       NULL);
}

/* EINVAL, ENOENT: it is not mounted. */
static int64_t
run_unmount(const qm_io_call *call, void *path)
{
    return umount2(path, MNT_DETACH) == 0 || errno == EINVAL || errno == ENOENT
               ? 0
               : -1;
}

static bool
for_all(GStrv paths, int64_t (*run)(const qm_io_call *, void *))
{
    for (; paths != NULL && *paths != NULL; paths++) {
        g_autoptr(qm_share) io = qm__share_new(*paths, QM_SHARE_BRIEFLY);
        const qm_io_call call = {.run = run, .length = strlen(*paths) + 1};

        if (qm__share_call(io, &call, *paths, NULL) != 0)
            return false;
    }
    return true;
}

/* libvirt does not see the mounts of a service with a namespace of its own. */
static bool
mounts_are_global(void)
{
    g_autofree char *own = g_file_read_link("/proc/self/ns/mnt", NULL);
    g_autofree char *init = g_file_read_link("/proc/1/ns/mnt", NULL);

    return own != NULL && g_strcmp0(own, init) == 0;
}

/* Lowering the shield could remove the administrator's mount. */
static bool
is_mount_point(const char *path)
{
    g_autoptr(qm_mount) m = qm__remote_mount(path);
    struct stat st;

    return m == NULL || qm__path_stat(m->dir, &st) != 0 || !S_ISDIR(st.st_mode);
}

bool
qm__shield_raise(const uint8_t *uuid, GStrv paths)
{
    g_autofree char *list = qm__vm_path(uuid, NAME);

    qm__shield_lower(uuid);
    for (char **path = paths; *path != NULL; path++)
        if (is_mount_point(*path))
            return false;
    return mounts_are_global() &&
           qm__keys_save(list, NAME, keys, &(shield){paths}, NULL) &&
           for_all(paths, run_mount);
}

bool
qm__shield_lower(const uint8_t *uuid)
{
    g_autofree char *list = qm__vm_path(uuid, NAME);
    shield s = {0};

    if (qm__keys_load(list, NAME, keys, &s) && for_all(s.paths, run_unmount) &&
        mounts_are_global())
        (void) unlink(list); /* else it is lowered again */
    qm__keys_clear(keys, &s);
    return access(list, F_OK) != 0;
}
