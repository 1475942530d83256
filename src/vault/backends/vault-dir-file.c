/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Opening, reading and writing the files of a directory vault.
 *
 * On NFS every file is opened with O_DIRECT, which needs no alignment there.
 * Besides bypassing the cache, it makes the client decline delegations (NFS 4.1
 * and later).  A failed node's delegation would block the next write for a
 * whole lease, even if that node had only read the vault.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/vfs.h>
#include <unistd.h>
#include "base/fs-cache.h"
#include "vault-dir.h"

bool
qm__dir_open(const char *path, qm_dir *ret, GError **error)
{
    qm_dir dir = {.io = qm__share_new(path, QM_SHARE_BRIEFLY)};
    struct statfs fs;

    qm__fs_revalidate(dir.io, path);
    dir.fd =
        qm__share_openat(dir.io, AT_FDCWD, path, O_RDONLY | O_DIRECTORY, 0);
    if (dir.fd < 0 || qm__share_fstatfs(dir.io, dir.fd, &fs) < 0) {
        (void) qm__share_failed(dir.io, "opening directory", path, error);
        qm__dir_close(&dir);
        return false;
    }
    dir.path = g_strdup(path);
    dir.nfs = fs.f_type == NFS_SUPER_MAGIC;
    dir.remote = dir.nfs || qm__share_mount(dir.io) != NULL;
    *ret = dir;
    return true;
}

void
qm__dir_close(qm_dir *dir)
{
    if (dir->fd >= 0)
        (void) qm__share_close(dir->io, dir->fd); /* only read */
    qm__share_free(dir->io);
    g_free(dir->path);
}

int
qm__dir_open_file(const qm_dir *dir, const char *name, int flags)
{
    int fd;

    flags |= O_CLOEXEC | O_NOFOLLOW | (dir->nfs ? O_DIRECT : 0);
    fd = qm__share_openat(dir->io, dir->fd, name, flags, 0600);
    if (fd < 0 && errno == EINVAL && !dir->nfs)
        fd = qm__share_openat(dir->io, dir->fd, name, flags & ~O_DIRECT, 0600);
    return fd;
}

/* FUSE ends even a direct read at the size that it has cached.  A migration's
 * destination would wait for that to expire, with the guest paused. */
bool
qm__dir_read_at(const qm_dir *dir, int fd, const char *name, off_t offset,
                void *buf, size_t length, GError **error)
{
    bool size_is_current = !dir->remote || dir->nfs;
    size_t have = 0;

    while (have < length) {
        ssize_t n = qm__share_pread(dir->io, fd, (char *) buf + have,
                                    length - have, offset + (off_t) have);

        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return qm__share_failed(dir->io, "reading", name, error);
        if (n == 0 && size_is_current)
            break;
        if (n == 0) {
            qm__fs_revalidate_fd(dir->io, fd);
            size_is_current = true;
        }
        have += (size_t) n;
    }
    memset((char *) buf + have, 0, length - have);
    return true;
}

bool
qm__dir_write_at(qm_share *io, int fd, const char *name, off_t offset,
                 const void *buf, size_t length, GError **error)
{
    while (length > 0) {
        ssize_t n = qm__share_pwrite(io, fd, buf, length, offset);

        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return qm__share_failed(io, "writing", name, error);
        buf = (const char *) buf + n;
        offset += n;
        length -= (size_t) n;
    }
    return true;
}
