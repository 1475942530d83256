/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Disks that the host reaches by a path: image files and block devices.  The
 * kernel says which it is, not the XML.  A file server or SAN that hangs blocks
 * system calls, so they all go through base/share.h.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/file.h>
#include <unistd.h>
#include "base/runtime.h"
#include "base/fail.h"
#include "base/fs-cache.h"
#include "disk/disk.h"
#include "storage/scsi/attached.h"
#include "disk/tool-image.h"

typedef struct {
    char *path;
    qm_share *share;
    int fd; /* -1: not open */
    struct stat st;
} path_io;

static void
release_io(path_io *io)
{
    if (io->fd >= 0)
        (void) qm__share_close(io->share, io->fd); /* it was only read */
    qm__share_free(io->share);
    g_free(io->path);
    g_free(io);
}
G_DEFINE_AUTOPTR_CLEANUP_FUNC(path_io, release_io)

static path_io *
new_io(const char *path, int64_t deadline)
{
    path_io *io = g_new0(path_io, 1);

    io->path = g_strdup(path);
    io->share = qm__share_new_for_disk(path, deadline);
    io->fd = -1;
    return io;
}

static bool
fail(const path_io *io, GError **error)
{
    int code = errno;

    if (code == ETIMEDOUT)
        return qm__share_failed(io->share, "cannot read", io->path, error);
    return qm__fail(error, code == ENOENT ? QM_ERROR_NOT_FOUND : QM_ERROR_IO,
                    "cannot read %s: %s", io->path, g_strerror(code));
}

static bool
stat_path(path_io *io, GError **error)
{
    qm__fs_revalidate(io->share, io->path);
    return qm__share_fstatat(io->share, AT_FDCWD, io->path, &io->st, 0) == 0 ||
           fail(io, error);
}

static bool
open_file(path_io *io, int flags)
{
    io->fd = qm__share_openat(io->share, AT_FDCWD, io->path,
                              O_RDONLY | O_NONBLOCK | O_NOCTTY | flags, 0);
    return io->fd >= 0;
}

/* Only lseek() knows the size of a device. */
static int64_t
run_measure(const qm_io_call *call, void *data)
{
    struct stat *st = data;

    if (fstat(call->fd, st) < 0)
        return -1;
    st->st_size = lseek(call->fd, 0, SEEK_END);
    return st->st_size;
}

/* The page cache of a device is stale after another host has written to it,
 * hence O_DIRECT. */
static bool
open_path(path_io *io, bool sync, GError **error)
{
    qm_io_call measure = {.run = run_measure, .length = sizeof io->st};

    if (!stat_path(io, error))
        return false;
    /* With root_squash only QEMU's user may read it. */
    if (!open_file(io, S_ISBLK(io->st.st_mode) ? O_DIRECT : 0))
        return (errno == EACCES && S_ISREG(io->st.st_mode)) || fail(io, error);
    /* QEMU's fdatasync() does not make the mtime durable. */
    if (sync && S_ISREG(io->st.st_mode))
        (void) qm__share_fsync(io->share, io->fd); /* it may be read-only */
    measure.fd = io->fd;
    return qm__share_call(io->share, &measure, NULL, &io->st) >= 0 ||
           fail(io, error);
}

static int64_t
run_flock(const qm_io_call *call, void *data)
{
    return flock(call->fd, LOCK_EX);
}

/* A read from a hung device cannot be killed, but a wait for this lock can.  So
 * an outage holds one helper, however often the device is checked.  Returns -1
 * without a lock; after a timeout, the following calls time out too. */
static int
lock_device(path_io *io)
{
    g_autofree char *digest =
        g_compute_checksum_for_string(G_CHECKSUM_SHA256, io->path, -1);
    g_autofree char *path =
        g_strdup_printf("%s/device-%.16s.lock", qm__run_dir(), digest);
    qm_io_call call = {.run = run_flock};

    call.fd = qm__share_openat(io->share, AT_FDCWD, path,
                               O_RDONLY | O_CREAT | O_NOFOLLOW, 0600);
    if (call.fd >= 0)
        (void) qm__share_call(io->share, &call, NULL, NULL);
    return call.fd;
}

/* Any answer counts.  Without O_DIRECT, the open has still asked the server. */
static bool
path_ping(const qm_disk *layer, const qm_disk_host *host, GError **error)
{
    g_autoptr(path_io) io = new_io(layer->path, host->deadline);
    int lock = layer->device ? lock_device(io) : -1;
    char block[QM_DISK_BLOCK];
    bool answered =
        (open_file(io, O_DIRECT) &&
         qm__share_pread(io->share, io->fd, block, sizeof block, 0) >= 0) ||
        errno != ETIMEDOUT || fail(io, error);

    if (lock >= 0)
        (void) qm__share_close(io->share, lock);
    return answered;
}

static bool
path_match(const qm_disk *layer)
{
    return layer->path != NULL;
}

static void
path_identity(const qm_disk *layer, const qm_disk_host *host, GPtrArray *ids)
{
    g_autofree char *canonical = g_canonicalize_filename(layer->path, "/");
    g_autoptr(path_io) io = new_io(layer->path, host->deadline);
    g_autoptr(qm_attached) lun = NULL;
    qm_lun_info info;

    if (!stat_path(io, NULL)) {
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
path_open(const qm_disk *layer, const qm_disk_host *host, bool sync,
          qm_open_disk *disk, GError **error)
{
    g_autoptr(path_io) io = new_io(layer->path, host->deadline);

    if (!open_path(io, sync, error))
        return false;
    disk->readable = io->fd >= 0;
    disk->size = (uint64_t) io->st.st_size;
    if (S_ISREG(io->st.st_mode)) {
        disk->mtime_us = (int64_t) io->st.st_mtim.tv_sec * G_USEC_PER_SEC +
                         io->st.st_mtim.tv_nsec / 1000;
        disk->inode = qm__fs_kind(io->path) == QM_FS_LOCAL ? io->st.st_ino : 0;
    }
    disk->handle = g_steal_pointer(&io);
    return true;
}

static bool
path_read(qm_open_disk *disk, uint64_t offset, void *buf, size_t length,
          GError **error)
{
    path_io *io = disk->handle;

    qm__share_set_deadline(io->share, disk->deadline);
    for (size_t done = 0; done < length;) {
        ssize_t n = qm__share_pread(io->share, io->fd, (char *) buf + done,
                                    length - done, (off_t) (offset + done));

        if (n == 0)
            errno = ENODATA;
        if (n <= 0)
            return fail(io, error);
        done += (size_t) n;
    }
    return true;
}

static void
path_close(qm_open_disk *disk)
{
    release_io(disk->handle);
}

/* This host's cache of a device lacks what other nodes have written. */
static bool
path_describe(const qm_disk *layer, const qm_disk_host *host,
              qm_tool_image *image, GError **error)
{
    g_autoptr(path_io) io = new_io(layer->path, host->deadline);
    bool device;

    if (!stat_path(io, error))
        return false;
    device = S_ISBLK(io->st.st_mode);
    qm__tool_image_set(image, "driver", device ? "host_device" : "file",
                       "filename", layer->path, "cache.direct",
                       device ? "on" : NULL, NULL);
    return true;
}

const qm_disk_ops qm__disk_path_ops = {
    .match = path_match,
    .identity = path_identity,
    .ping = path_ping,
    .open = path_open,
    .read = path_read,
    .close = path_close,
    .describe = path_describe,
};
