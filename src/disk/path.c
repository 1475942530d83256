/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Disks that the host reaches by a path: image files and block devices.  The
 * kernel says which it is, not the XML.  A file server or SAN that hangs blocks
 * system calls, so they run on a thread that can be left behind.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/bounded.h"
#include "base/file-system.h"
#include "base/fs-cache.h"
#include "base/spawn.h"
#include "disk.h"
#include "storage/attached.h"

/* Shared with the thread; not used again after a failed call. */
typedef struct {
    char *path;
    int fd; /* -1: not open */
    bool sync, local;
    struct stat st;
    void *buf; /* of the current read */
    uint64_t offset;
    size_t length;
} path_io;

static void
clear_io(void *data)
{
    path_io *io = data;

    if (io->fd >= 0)
        (void) close(io->fd); /* it was only read */
    free(io->buf);
    g_free(io->path);
}

static void
release_io(path_io *io)
{
    g_atomic_rc_box_release_full(io, clear_io);
}
G_DEFINE_AUTOPTR_CLEANUP_FUNC(path_io, release_io)

static path_io *
new_io(const char *path)
{
    path_io *io = g_atomic_rc_box_new0(path_io);

    io->path = g_strdup(path);
    io->fd = -1;
    return io;
}

static bool
call(path_io *io, qm_bounded_fn fn, int64_t deadline, GError **error)
{
    return qm__bounded("reading a disk", fn, io, clear_io, deadline, error);
}

static bool
fail(const path_io *io, GError **error)
{
    int code = errno;

    g_set_error(error, QM_ERROR,
                code == ENOENT ? QM_ERROR_NOT_FOUND : QM_ERROR_IO,
                "cannot read %s: %s", io->path, g_strerror(code));
    return false;
}

static bool
run_stat(void *data, GError **error)
{
    path_io *io = data;

    qm__fs_revalidate(io->path);
    return stat(io->path, &io->st) == 0 || fail(io, error);
}

/* The page cache of a device is stale after another host has written to it,
 * hence O_DIRECT. */
static bool
run_open(void *data, GError **error)
{
    path_io *io = data;

    if (!run_stat(io, error))
        return false;
    io->local = qm__fs_kind(io->path) == QM_FS_LOCAL;
    io->fd = open(io->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY |
                                (S_ISBLK(io->st.st_mode) ? O_DIRECT : 0));
    if (io->fd < 0) /* with root_squash only QEMU's user may read it */
        return (errno == EACCES && S_ISREG(io->st.st_mode)) || fail(io, error);
    /* QEMU's fdatasync() does not make the mtime durable. */
    if (io->sync && S_ISREG(io->st.st_mode))
        (void) fsync(io->fd); /* read-only file systems refuse it */
    if (fstat(io->fd, &io->st) < 0 ||
        (io->st.st_size = lseek(io->fd, 0, SEEK_END)) < 0)
        return fail(io, error);
    return true;
}

static bool
run_read(void *data, GError **error)
{
    path_io *io = data;

    for (size_t done = 0; done < io->length;) {
        ssize_t n = pread(io->fd, (char *) io->buf + done, io->length - done,
                          (off_t) (io->offset + done));

        if (n == 0)
            errno = ENODATA;
        if (n <= 0 && errno != EINTR)
            return fail(io, error);
        done += (size_t) MAX(n, 0);
    }
    return true;
}

/* In a process of its own: a thread that waits for a block device would keep
 * ours from exiting.  Without O_DIRECT, the open has still asked the server. */
static bool
path_ping(const qm_layer *layer, const qm_disk_host *host, GError **error)
{
    g_autofree char *input = g_strconcat("if=", layer->path, NULL);
    const char *const argv[] = {"dd",      input,     "of=/dev/null",
                                "bs=4096", "count=1", "iflag=direct,nonblock",
                                NULL};
    int code;

    return qm__spawn(argv, host->deadline, &code, NULL, NULL, error);
}

static bool
path_match(const qm_layer *layer)
{
    return layer->path != NULL;
}

static void
path_identity(const qm_layer *layer, const qm_disk_host *host, GPtrArray *ids)
{
    g_autofree char *canonical = g_canonicalize_filename(layer->path, "/");
    g_autoptr(path_io) io = new_io(layer->path);
    g_autoptr(qm_attached) lun = NULL;
    qm_lun_info info;

    if (!call(io, run_stat, host->deadline, NULL)) {
        g_ptr_array_add(ids, g_strconcat("name ", canonical, NULL));
    } else if (!S_ISBLK(io->st.st_mode)) {
        g_ptr_array_add(ids, g_strdup_printf("inode %ju %ju",
                                             (uintmax_t) io->st.st_dev,
                                             (uintmax_t) io->st.st_ino));
    } else {
        g_ptr_array_add(
            ids, g_strdup_printf("device %ju", (uintmax_t) io->st.st_rdev));
        if (qm__attached_find(layer->path, &lun, NULL) &&
            qm__attached_identify(lun, host->deadline, &info, NULL))
            qm__disk_identify_lun(info.serial, info.size, ids);
    }
}

static bool
path_open(const qm_layer *layer, const qm_disk_host *host, bool sync,
          qm_open_disk *disk, GError **error)
{
    g_autoptr(path_io) io = new_io(layer->path);

    io->sync = sync;
    if (!call(io, run_open, host->deadline, error))
        return false;
    disk->readable = io->fd >= 0;
    disk->size = (uint64_t) io->st.st_size;
    if (S_ISREG(io->st.st_mode)) {
        disk->mtime_us = (int64_t) io->st.st_mtim.tv_sec * G_USEC_PER_SEC +
                         io->st.st_mtim.tv_nsec / 1000;
        disk->inode = io->local ? io->st.st_ino : 0;
    }
    disk->handle = g_steal_pointer(&io);
    return true;
}

static bool
path_read(qm_open_disk *disk, uint64_t offset, void *buf, size_t length,
          GError **error)
{
    path_io *io = disk->handle;

    g_clear_pointer(&io->buf, free);
    if (posix_memalign(&io->buf, QM_DISK_BLOCK, length) != 0)
        g_error("out of memory");
    io->offset = offset;
    io->length = length;
    if (!call(io, run_read, disk->deadline, error))
        return false;
    memcpy(buf, io->buf, length);
    return true;
}

static void
path_close(qm_open_disk *disk)
{
    release_io(disk->handle);
}

const qm_disk_ops qm__disk_path_ops = {
    .match = path_match,
    .identity = path_identity,
    .ping = path_ping,
    .open = path_open,
    .read = path_read,
    .close = path_close,
};
