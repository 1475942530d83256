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
#include "base/fd.h"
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

/* --- open, read and close in one round trip to the helper ---------------- */

enum { REVALIDATE = 1, ON_NFS = 2 };

static int64_t
read_all(int fd, bool size_is_current, off_t offset, char *buf, size_t length)
{
    for (size_t have = 0; have < length;) {
        ssize_t n = TEMP_FAILURE_RETRY(
            pread(fd, buf + have, length - have, offset + (off_t) have));

        if (n < 0)
            return -1;
        if (n == 0 && size_is_current) {
            memset(buf + have, 0, length - have);
            break;
        }
        if (n == 0) {
            qm__fs_revalidate_here(fd);
            size_is_current = true;
        }
        have += (size_t) n;
    }
    return 0;
}

/* @data begins with the file's name, and is replaced with its contents. */
static int64_t
run_read_file(const qm_io_call *call, void *data)
{
    g_auto(qm_fd) fd = -1;

    if (call->flags & REVALIDATE)
        qm__fs_revalidate_here(call->fd);
    fd = openat(call->fd, data,
                O_RDONLY | O_CLOEXEC | O_NOFOLLOW |
                    ((call->flags & ON_NFS) ? O_DIRECT : 0));
    if (fd < 0)
        return -1;
    return read_all(fd, (call->flags & ON_NFS) != 0, call->number, data,
                    call->length);
}

static bool
read_in_steps(const qm_dir *dir, const char *name, bool revalidate,
              off_t offset, void *buf, size_t length, GError **error)
{
    int fd;
    bool ok;

    if (revalidate)
        qm__fs_revalidate_fd(dir->io, dir->fd);
    fd = qm__dir_open_file(dir, name, O_RDONLY);
    if (fd < 0 && errno == ENOENT) {
        memset(buf, 0, length);
        return true;
    }
    if (fd < 0)
        return qm__share_failed(dir->io, "opening", name, error);
    ok = qm__dir_read_at(dir, fd, name, offset, buf, length, error);
    (void) qm__share_close(dir->io, fd); /* only read */
    return ok;
}

bool
qm__dir_read_file(const qm_dir *dir, const char *name, bool revalidate,
                  off_t offset, void *buf, size_t length, GError **error)
{
    const qm_io_call call = {run_read_file, dir->fd,
                             (revalidate ? REVALIDATE : 0) |
                                 (dir->nfs ? ON_NFS : 0),
                             offset, length};

    if (!dir->remote || length > QM_IO_DATA_MAX ||
        g_strlcpy(buf, name, length) >= length)
        return read_in_steps(dir, name, revalidate, offset, buf, length, error);
    if (qm__share_call(dir->io, &call, buf, buf) == 0)
        return true;
    if (errno != ENOENT)
        return qm__share_failed(dir->io, "reading", name, error);
    memset(buf, 0, length);
    return true;
}
