/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A vault in a directory of a shared file system (NFS 4, GFS2, OCFS2 …).
 * Files: superblock, record.0, record.1, domain.xml.0, domain.xml.1, history,
 * disks, sources.0 …, nvram.0 …, tpm.0 …, image.ID, lock.  Small files are
 * replaced whole (write new, fsync, rename, fsync directory).  Who holds the
 * OFD lock on `lock` may write; the file system takes it from a host that died.
 *
 * On a remote file system the record is overwritten in place, because a
 * migrating guest waits for it; its second copy covers a torn write.  An NFS
 * server also takes the lock from a host that is only cut off, but rejects that
 * host's later writes only to files that it had locked.  So the holder locks
 * the record's files too.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>
#include "base/fs-cache.h"
#include "base/poll-interval.h"
#include "base/url.h"
#include "vault-dir.h"

#define BUSY_EVERY (2 * QM_S)

/* The files that the lock's holder keeps open on NFS. */
enum { HELD_RECORD_0, HELD_RECORD_1, HELD_HISTORY, HELD_COUNT };

typedef struct {
    qm_backend base;
    qm_dir dir;
    int lock; /* that file; -1: not open */
    bool locked;
    int held[HELD_COUNT]; /* -1: not open; used only while locked */
    ino_t inodes[HELD_COUNT];
    qm_store *image; /* NULL: none is open */
    bool writer;     /* a reader does not wait for a server that hangs */
    int64_t deadline;
} dir_backend;

static const char *const area_names[] = {
    [QM_AREA_SUPERBLOCK] = "superblock",
    [QM_AREA_RECORD] = "record",
    [QM_AREA_HISTORY] = "history",
    [QM_AREA_XML] = "domain.xml",
    [QM_AREA_DISKS] = "disks",
    [QM_AREA_SOURCES] = "sources",
    [QM_AREA_NVRAM] = "nvram",
    [QM_AREA_TPM] = "tpm",
    [QM_AREA_FINGERPRINT] = "fingerprint",
    [QM_AREA_SECRET] = "secret",
};

const char *
qm__dir_area_name(qm_area area)
{
    return area_names[area];
}

static void
area_file(qm_area area, unsigned copy, char *buf, size_t size)
{
    if (area == QM_AREA_SUPERBLOCK || area == QM_AREA_HISTORY ||
        area == QM_AREA_DISKS)
        g_snprintf(buf, size, "%s", area_names[area]);
    else
        g_snprintf(buf, size, "%s.%u", area_names[area], copy);
}

/* Unlocks explicitly: a child between fork and exec shares the lock.  After a
 * write that has timed out, the lock is released only when that has ended. */
static void
dir_yield(qm_backend *base)
{
    dir_backend *b = (dir_backend *) base;
    struct flock whole = {.l_type = F_UNLCK, .l_whence = SEEK_SET};

    if (b->lock < 0)
        return;
    qm__share_set_deadline(b->dir.io, QM_SHARE_BRIEFLY);
    (void) qm__share_lock(b->dir.io, b->lock, F_OFD_SETLK,
                          &whole); /* else close() does it */
    qm__share_set_deadline(b->dir.io, b->deadline);
    (void) qm__share_close(b->dir.io, b->lock);
    b->lock = -1;
    b->locked = false;
    for (int i = 0; i < HELD_COUNT; i++) {
        if (b->held[i] >= 0)
            (void) qm__share_close(b->dir.io, b->held[i]); /* flushed */
        b->held[i] = -1;
    }
}

static void
dir_close(qm_backend *base)
{
    dir_backend *b = (dir_backend *) base;

    g_clear_pointer(&b->image, qm__dir_image_close);
    dir_yield(base);
    qm__dir_close(&b->dir);
    g_free(b);
}

static bool
dir_open(const qm_url *url, const qm_vault_params *params, int64_t deadline,
         qm_backend **ret, GError **error)
{
    dir_backend b = {.base.ops = &qm__vault_dir_ops,
                     .lock = -1,
                     .held = {-1, -1, -1},
                     .writer = params->node_id != 0,
                     .deadline = QM_SHARE_BRIEFLY};

    if (!qm__dir_open(url->dir, &b.dir, error))
        return false;
    *ret = g_memdup2(&b, sizeof b);
    return true;
}

/* I/O fails on a file whose lock the server has revoked.  LOST makes the caller
 * acquire the vault and read the record again. */
static bool
verify_lock(dir_backend *b, GError **error)
{
    char byte;

    if (!b->dir.remote || !b->locked ||
        qm__share_pread(b->dir.io, b->lock, &byte, 1, 0) >= 0)
        return true;
    g_clear_error(error);
    if (errno == ETIMEDOUT)
        return qm__share_failed(b->dir.io, "reading", "lock", error);
    dir_yield(&b->base);
    return qm__fail(error, QM_ERROR_LOST,
                    "the file server has revoked this node's lock on %s",
                    b->dir.path);
}

/* Replaces @error if a revoked lock is its cause. */
static bool
failed(dir_backend *b, GError **error)
{
    (void) verify_lock(b, error);
    return false;
}

static int
held_file(const dir_backend *b, qm_area area, unsigned copy)
{
    if (!b->locked)
        return -1;
    return area == QM_AREA_RECORD    ? b->held[HELD_RECORD_0 + copy]
           : area == QM_AREA_HISTORY ? b->held[HELD_HISTORY]
                                     : -1;
}

static off_t
area_offset(qm_area area, unsigned copy)
{
    return area == QM_AREA_HISTORY ? (off_t) copy * QM_HISTORY_SIZE : 0;
}

static bool
dir_read(qm_backend *base, qm_area area, unsigned copy, void *buf,
         size_t length, GError **error)
{
    dir_backend *b = (dir_backend *) base;
    int held = held_file(b, area, copy);
    off_t offset = area_offset(area, copy);
    char name[32];

    area_file(area, copy, name, sizeof name);
    return (held >= 0 ? qm__dir_read_at(&b->dir, held, name, offset, buf,
                                        length, error)
                      : qm__dir_read_file(&b->dir, name, !b->locked, offset,
                                          buf, length, error)) ||
           failed(b, error);
}

/* Writes a file anew: a crash leaves the old or the new one, never a part. */
static bool
replace_file(dir_backend *b, const char *name, const void *buf, size_t length,
             GError **error)
{
    g_autofree char *temp = g_strconcat(name, ".new", NULL);
    int fd = qm__dir_open_file(&b->dir, temp,
                               O_WRONLY | O_CREAT | O_NOFOLLOW | O_TRUNC);
    bool ok;

    if (fd < 0)
        return qm__share_failed(b->dir.io, "creating", temp, error);
    ok = qm__dir_write_at(b->dir.io, fd, temp, 0, buf, length, error);
    if (ok && qm__share_fsync(b->dir.io, fd) < 0)
        ok = qm__share_failed(b->dir.io, "flushing", temp, error);
    if (qm__share_close(b->dir.io, fd) < 0 && ok)
        ok = qm__share_failed(b->dir.io, "closing", temp, error);
    ok = ok && verify_lock(b, error);
    if (ok && qm__share_renameat(b->dir.io, b->dir.fd, temp, name) < 0)
        ok = qm__share_failed(b->dir.io, "renaming", temp, error);
    if (!ok)
        (void) qm__share_unlinkat(b->dir.io, b->dir.fd, temp,
                                  0); /* best effort: frees the space */
    if (ok && qm__share_fsync(b->dir.io, b->dir.fd) < 0)
        ok = qm__share_failed(b->dir.io, "flushing directory", b->dir.path,
                              error);
    return ok;
}

/* For what has a checksum and can be lost.  A record needs no free space. */
static bool
write_in_place(dir_backend *b, qm_area area, unsigned copy, const void *buf,
               size_t length, GError **error)
{
    int held = held_file(b, area, copy), fd;
    char name[32];
    bool ok;

    area_file(area, copy, name, sizeof name);
    fd = held >= 0 ? held
                   : qm__dir_open_file(&b->dir, name,
                                       O_WRONLY | O_CREAT | O_NOFOLLOW);
    if (fd < 0)
        return qm__share_failed(b->dir.io, "opening", name, error);
    ok = (fd == held || verify_lock(b, error)) &&
         qm__dir_write_at(b->dir.io, fd, name, area_offset(area, copy), buf,
                          length, error);
    /* On NFS, a direct write is durable when it returns. */
    if (ok && !b->dir.nfs && qm__share_fdatasync(b->dir.io, fd) < 0)
        ok = qm__share_failed(b->dir.io, "flushing", name, error);
    if (fd != held)
        (void) qm__share_close(b->dir.io, fd); /* flushed */
    return ok || failed(b, error);
}

static bool
dir_write(qm_backend *base, qm_area area, unsigned copy, const void *buf,
          size_t length, GError **error)
{
    dir_backend *b = (dir_backend *) base;
    g_autoptr(GError) why = NULL;
    char name[32];

    if (!qm__backend_may_write(b->locked, error))
        return false;
    if (area == QM_AREA_HISTORY || (area == QM_AREA_RECORD && b->dir.remote))
        return write_in_place(b, area, copy, buf, length, error);
    area_file(area, copy, name, sizeof name);
    if (verify_lock(b, &why) && replace_file(b, name, buf, length, &why))
        return true;
    if (area == QM_AREA_RECORD &&
        g_error_matches(why, QM_ERROR, QM_ERROR_NO_SPACE))
        return write_in_place(b, area, copy, buf, length, error);
    return qm__propagate(error, &why);
}

static bool
take_lock(dir_backend *b, int fd, int64_t deadline, GError **error)
{
    struct flock whole = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int64_t began = qm__now(), tried = began;
    int64_t busy_at = qm__deadline_in(BUSY_EVERY);

    while (qm__share_lock(b->dir.io, fd, F_OFD_SETLK, &whole) < 0) {
        int64_t pause;

        if (errno != EAGAIN && errno != EACCES && errno != EINTR)
            return qm__share_failed(b->dir.io, "locking", "lock", error);
        if (qm__passed(deadline))
            return qm__fail(error, QM_ERROR_BUSY,
                            "another process holds %s/lock", b->dir.path);
        pause = qm__retry_interval(began, tried);
        if (b->base.on_busy != NULL && qm__passed(busy_at)) {
            b->base.on_busy(b->base.busy_opaque);
            busy_at = qm__deadline_in(BUSY_EVERY);
        }
        g_usleep((gulong) pause);
        tried = qm__now();
    }
    return true;
}

/* 0: it does not exist. */
static ino_t
inode_of(dir_backend *b, int fd, const char *name)
{
    struct stat st;

    return qm__share_fstatat(b->dir.io, fd, name, &st,
                             AT_EMPTY_PATH | AT_STATX_DONT_SYNC) == 0
               ? st.st_ino
               : 0;
}

/* Opens those that are not open yet, or that have been replaced.  A
 * file that cannot be opened is reported when it is used.
 *
 * The locks are shared, so they never wait.  None outlives the vault's lock: it
 * is older, or the vault's lock is verified afterwards. */
static bool
hold_files(dir_backend *b, GError **error)
{
    struct flock shared = {.l_type = F_RDLCK, .l_whence = SEEK_SET};
    bool opened = false;
    char name[32];

    for (unsigned i = 0; b->dir.nfs && i < HELD_COUNT; i++) {
        qm_area area = i == HELD_HISTORY ? QM_AREA_HISTORY : QM_AREA_RECORD;

        area_file(area, i, name, sizeof name);
        if (b->held[i] >= 0 && b->inodes[i] != 0 &&
            b->inodes[i] == inode_of(b, b->dir.fd, name))
            continue;
        if (b->held[i] >= 0)
            (void) qm__share_close(b->dir.io, b->held[i]); /* not written */
        opened = true;
        b->held[i] = qm__dir_open_file(&b->dir, name, O_RDWR);
        b->inodes[i] = inode_of(b, b->held[i], "");
        if (area == QM_AREA_RECORD && b->held[i] >= 0 &&
            qm__share_lock(b->dir.io, b->held[i], F_OFD_SETLK, &shared) < 0)
            return qm__share_failed(b->dir.io, "locking", name, error);
    }
    return !opened || verify_lock(b, error);
}

static bool
open_lock(dir_backend *b, GError **error)
{
    if (b->lock < 0)
        b->lock =
            qm__dir_open_file(&b->dir, "lock", O_RDWR | O_CREAT | O_NOFOLLOW);
    return b->lock >= 0 ||
           qm__share_failed(b->dir.io, "opening", "lock", error);
}

static void
dir_prepare(qm_backend *base)
{
    dir_backend *b = (dir_backend *) base;

    if (b->dir.nfs && !b->locked &&
        !(open_lock(b, NULL) && hold_files(b, NULL)))
        dir_yield(base);
}

static bool
dir_acquire(qm_backend *base, bool (*check)(void *, GError **), void *opaque,
            int64_t deadline, GError **error)
{
    dir_backend *b = (dir_backend *) base;

    if (b->locked)
        return verify_lock(b, error) && check(opaque, error);
    b->locked = open_lock(b, error) && take_lock(b, b->lock, deadline, error);
    if (b->locked) {
        qm__fs_revalidate_fd(b->dir.io, b->dir.fd);
        if (hold_files(b, error) && check(opaque, error))
            return true;
    }
    dir_yield(base);
    return false;
}

static bool
dir_acquired(qm_backend *base)
{
    return ((dir_backend *) base)->locked;
}

static bool
dir_holder(qm_backend *base, uint64_t *ret_key, GError **error)
{
    *ret_key = 0;
    return true;
}

static bool
dir_room(qm_backend *base, uint64_t *ret_size, uint64_t *ret_image,
         GError **error)
{
    dir_backend *b = (dir_backend *) base;
    struct statfs fs;

    if (qm__share_fstatfs(b->dir.io, b->dir.fd, &fs) < 0)
        return qm__share_failed(b->dir.io, "querying the file system of",
                                b->dir.path, error);
    *ret_size = (uint64_t) fs.f_blocks * (uint64_t) fs.f_frsize;
    *ret_image = fs.f_blocks != 0 ? qm__space_available(&fs) : QM_SPACE_UNKNOWN;
    return true;
}

static void
dir_set_deadline(qm_backend *base, int64_t deadline)
{
    dir_backend *b = (dir_backend *) base;

    b->deadline = b->writer ? deadline : QM_SHARE_BRIEFLY;
    qm__share_set_deadline(b->dir.io, b->deadline);
}

static void
dir_trim(qm_backend *base, uint64_t image_id)
{
    dir_backend *b = (dir_backend *) base;

    /* NFS would only rename a file that is still open. */
    g_clear_pointer(&b->image, qm__dir_image_close);
    qm__share_set_deadline(b->dir.io, QM_SHARE_BRIEFLY);
    qm__dir_image_trim(&b->dir, image_id);
    qm__share_set_deadline(b->dir.io, b->deadline);
}

static bool
dir_image(qm_backend *base, uint64_t image_id, bool for_writing, qm_store **ret,
          GError **error)
{
    dir_backend *b = (dir_backend *) base;

    if (for_writing &&
        !(qm__backend_may_write(b->locked, error) && verify_lock(b, error)))
        return false;
    g_clear_pointer(&b->image, qm__dir_image_close);
    if (!qm__dir_image_open(&b->dir, image_id, for_writing, &b->image, error))
        return false;
    *ret = b->image;
    return true;
}

static bool
dir_match(const qm_url *url)
{
    return url->dir != NULL && !qm__url_is_device(url);
}

/* Formatting reports a directory that is missing. */
static bool
dir_inspect(const qm_url *url, const qm_vault_params *params, int64_t deadline,
            qm_vault_space *ret, GError **error)
{
    struct statfs fs;

    *ret = (qm_vault_space){.bytes = qm__path_statfs(url->dir, &fs) == 0
                                         ? qm__space_available(&fs)
                                         : UINT64_MAX};
    return true;
}

static char *
dir_server(const qm_url *url)
{
    g_autoptr(qm_mount) mount = qm__remote_mount(url->dir);

    return mount != NULL ? g_strdup(mount->dir) : NULL;
}

const qm_backend_ops qm__vault_dir_ops = {
    .match = dir_match,
    .pool = &qm__pool_dir_ops,
    .in_file_system = true,
    .server = dir_server,
    .inspect = dir_inspect,
    .open = dir_open,
    .close = dir_close,
    .read = dir_read,
    .write = dir_write,
    .prepare = dir_prepare,
    .acquire = dir_acquire,
    .acquired = dir_acquired,
    .yield = dir_yield,
    .holder = dir_holder,
    .image = dir_image,
    .trim = dir_trim,
    .room = dir_room,
    .set_deadline = dir_set_deadline,
};
