/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * After an NFS lease has expired, I/O on a descriptor that had locks fails with
 * EIO until they are removed (fcntl(2), "Lost locks").  QEMU cannot save the
 * guest then, because it could not write its cached qcow2 metadata.  But its
 * locks belong to the open file, so they can be removed and taken again through
 * a duplicate of its descriptor.  QEMU keeps all of its state.
 */
#include "config.h"
#include <errno.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>
#include "base/each.h"
#include "base/fd.h"
#include "base/proc.h"
#include "base/share.h"
#include "qemu-locks.h"
#include "vm-internal.h"

/* QEMU read-locks byte 100 + N if it uses permission N, and byte 200 + N if it
 * denies that to others.  A mask has 8 bits for each of the two. */
#define N_BITS        16
#define BYTE_OF(bit)  (100 + (bit) / 8 * 100 + (bit) % 8)
#define OPPOSITE(bit) ((bit) ^ 8)
#define READER        0x0a01 /* reads; denies writing and resizing */
#define WRITER        0x0a0b /* also writes and resizes */

#define PROBE_SIZE 4096
#define FOLIO_MAX  ((off_t) 2 * 1024 * 1024)

typedef struct {
    char *path;
    qm_share *share;
    int fd;         /* the duplicate, in @share; -1: none */
    unsigned flags; /* of open() */
    unsigned locks; /* mask */
} image;

static void
image_free(void *data)
{
    image *f = data;

    if (f->fd >= 0)
        (void) qm__share_close(f->share, f->fd); /* QEMU keeps it open */
    qm__share_free(f->share);
    g_free(f->path);
    g_free(f);
}

G_DEFINE_AUTOPTR_CLEANUP_FUNC(image, image_free)

/* --- calls in the I/O helper --------------------------------------------- */

static int64_t
run_duplicate(const qm_io_call *call, void *data)
{
    g_auto(qm_fd) process =
        (int) syscall(SYS_pidfd_open, (pid_t) call->number, 0);

    return process >= 0 ? syscall(SYS_pidfd_getfd, process, call->fd, 0) : -1;
}

static int64_t
run_probe(const qm_io_call *call, void *data)
{
    (void) posix_fadvise(call->fd, 0, FOLIO_MAX, POSIX_FADV_DONTNEED);
    return pread(call->fd, data, call->length, 0);
}

/* 1: somebody else's lock conflicts with the mask. */
static int64_t
run_find_conflict(const qm_io_call *call, void *data)
{
    for (int bit = 0; bit < N_BITS; bit++) {
        struct flock lock = {
            .l_type = F_WRLCK, .l_start = BYTE_OF(OPPOSITE(bit)), .l_len = 1};

        if (!(call->number >> bit & 1))
            continue;
        if (fcntl(call->fd, F_OFD_GETLK, &lock) < 0)
            return -1;
        if (lock.l_type != F_UNLCK)
            return 1;
    }
    return 0;
}

static int64_t
run_relock(const qm_io_call *call, void *data)
{
    if (fcntl(call->fd, F_OFD_SETLK, &(struct flock){.l_type = F_UNLCK}) < 0)
        return -1;
    for (int bit = 0; bit < N_BITS; bit++) {
        struct flock lock = {
            .l_type = F_RDLCK, .l_start = BYTE_OF(bit), .l_len = 1};

        if ((call->number >> bit & 1) &&
            fcntl(call->fd, F_OFD_SETLK, &lock) < 0)
            return -1;
    }
    return 0;
}

/* --- one file ------------------------------------------------------------ */

/* An NFS client may list an OFD lock as POSIX. */
static void
read_fdinfo(image *f, pid_t pid, const char *fd)
{
    g_autofree char *text = qm__read_text("/proc/%d/fdinfo/%s", pid, fd);
    g_auto(GStrv) lines = NULL;

    if (text == NULL)
        return; /* closed meanwhile */
    lines = g_strsplit(text, "\n", 0);
    for (char **line = lines; *line != NULL; line++) {
        int first, last;

        if (sscanf(*line, "flags: %10o", &f->flags) == 1 ||
            sscanf(*line, "lock: %*s %*s %*s READ %*s %*s %9d %9d", &first,
                   &last) != 2)
            continue;
        for (int bit = 0; bit < N_BITS; bit++)
            if (BYTE_OF(bit) >= first && BYTE_OF(bit) <= last)
                f->locks |= 1U << bit;
    }
}

static bool
is_writable(const image *f)
{
    return (f->flags & O_ACCMODE) == O_RDWR;
}

static bool
check_conflict(const image *f, GError **error)
{
    qm_io_call call = {
        .run = run_find_conflict, .fd = f->fd, .number = f->locks};
    int64_t found = qm__share_call(f->share, &call, NULL, NULL);

    if (found < 0)
        return qm__share_failed(f->share, "checking locks on", f->path, error);
    if (found > 0)
        g_set_error(error, QM_ERROR, QM_ERROR_BUSY,
                    "another process has locked %s; stop that process",
                    f->path);
    return found == 0;
}

/* Returns an errno. */
static int
probe(const image *f)
{
    qm_io_call call = {.run = run_probe, .fd = f->fd, .length = PROBE_SIZE};

    return qm__share_call(f->share, &call, NULL, NULL) < 0 ? errno : 0;
}

static bool
is_nfs(const image *f)
{
    struct statfs fs;

    return qm__share_fstatfs(f->share, f->fd, &fs) == 0 &&
           fs.f_type == NFS_SUPER_MAGIC;
}

/* Errors count only for disks: QEMU also has logs and ISO images open. */
static bool
examine(image *f, bool *ret_lost, GError **error)
{
    bool is_disk = is_writable(f) && (f->flags & O_DIRECT);
    int code = probe(f);

    if (code != 0 && code != EIO) {
        errno = code;
        return !is_disk ||
               qm__share_failed(f->share, "reading", f->path, error);
    }
    if (code == EIO && !qm__path_responds(f->path, error))
        return false;
    /* No locks are listed for FUSE, or after an interrupted renewal. */
    *ret_lost = code == EIO || (is_disk && f->locks == 0 && is_nfs(f));
    if (*ret_lost && f->locks == 0)
        f->locks = is_writable(f) ? WRITER : READER;
    return check_conflict(f, error);
}

static bool
add_if_lost(pid_t pid, const char *fd, const GPtrArray *mounts, GPtrArray *lost,
            GError **error)
{
    g_autofree char *link = g_strdup_printf("/proc/%d/fd/%s", pid, fd);
    qm_io_call call = {.run = run_duplicate, .fd = atoi(fd), .number = pid};
    g_autoptr(image) f = g_new(image, 1);
    const qm_mount *mount = NULL;
    bool is_lost = false;

    *f = (image){.path = g_file_read_link(link, NULL), .fd = -1};
    if (f->path != NULL && g_path_is_absolute(f->path))
        mount = qm__mounts_find(mounts, f->path);
    if (mount == NULL)
        return true;
    read_fdinfo(f, pid, fd);
    f->share = qm__share_new_for_disk(mount->dir, QM_SHARE_BRIEFLY);
    f->fd = (int) qm__share_call(f->share, &call, NULL, NULL);
    if (f->fd < 0)
        return errno == EBADF ||
               qm__share_failed(f->share, "duplicating QEMU's descriptor of",
                                f->path, error);
    if (!examine(f, &is_lost, error))
        return false;
    if (is_lost)
        g_ptr_array_add(lost, g_steal_pointer(&f));
    return true;
}

/* --- all files ----------------------------------------------------------- */

bool
qm__qemu_locks_find_lost(qm_vm *vm, GPtrArray **ret, GError **error)
{
    g_autoptr(GPtrArray) lost = g_ptr_array_new_with_free_func(image_free);
    g_autoptr(GPtrArray) mounts = qm__mounts_read();
    g_autofree char *path = NULL;
    pid_t pid;

    if (!qm__vm_process(vm->uuid_text, &pid, error))
        return false;
    path = g_strdup_printf("/proc/%d/fd", pid);
    QM_EACH_FILE (fd, path) /* none if there is no QEMU */
        if (!add_if_lost(pid, fd, mounts, lost, error))
            return false;
    *ret = g_steal_pointer(&lost);
    return true;
}

/* Like QEMU, it locks before it checks: of two that race, one sees the other.
 */
bool
qm__qemu_locks_renew(const GPtrArray *lost, GError **error)
{
    QM_EACH_IN (const image, f, lost) {
        qm_io_call call = {.run = run_relock, .fd = f->fd, .number = f->locks};

        if (qm__share_call(f->share, &call, NULL, NULL) < 0)
            return qm__share_failed(f->share, "locking", f->path, error);
        if (!check_conflict(f, error))
            return false;
        if (probe(f) != 0)
            return qm__share_failed(f->share, "reading", f->path, error);
    }
    return true;
}
