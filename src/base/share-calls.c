/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The system calls of share.h.  Each run_ function executes in the helper.
 */
#include "config.h"
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>
#include "share.h"

#define LIST_BUFFER 32768 /* bytes */
#define VALUE_MAX   256   /* bytes of an extended attribute */

/* --- by descriptor ------------------------------------------------------- */

enum { READ, WRITE, SEEK, SYNC, DATASYNC, TRUNCATE, LOCK, FSTATFS, LIST };

static int64_t
run_on_fd(const qm_io_call *c, void *data)
{
    switch (c->flags) {
    case READ:
        return pread(c->fd, data, c->length, c->number);
    case WRITE:
        return pwrite(c->fd, data, c->length, c->number);
    case SEEK:
        return lseek(c->fd, c->number, SEEK_DATA);
    case SYNC:
        return fsync(c->fd);
    case DATASYNC:
        return fdatasync(c->fd);
    case TRUNCATE:
        return ftruncate(c->fd, c->number);
    case LOCK:
        return fcntl(c->fd, (int) c->number, data);
    case FSTATFS:
        return fstatfs(c->fd, data);
    default:
        return getdents64(c->fd, data, c->length);
    }
}

static int
on_fd(qm_share *s, int what, int fd, int64_t number, const void *in, void *out,
      size_t length)
{
    qm_io_call call = {run_on_fd, fd, what, number,
                       MIN(length, QM_IO_DATA_MAX)};

    return (int) qm__share_call(s, &call, in, out);
}

ssize_t
qm__share_pread(qm_share *s, int fd, void *buf, size_t length, off_t offset)
{
    return on_fd(s, READ, fd, offset, NULL, buf, length);
}

ssize_t
qm__share_pwrite(qm_share *s, int fd, const void *buf, size_t length,
                 off_t offset)
{
    return on_fd(s, WRITE, fd, offset, buf, NULL, length);
}

off_t
qm__share_seek_data(qm_share *s, int fd, off_t offset)
{
    return qm__share_call(s, &(qm_io_call){run_on_fd, fd, SEEK, offset, 0},
                          NULL, NULL);
}

int
qm__share_fsync(qm_share *s, int fd)
{
    return on_fd(s, SYNC, fd, 0, NULL, NULL, 0);
}

int
qm__share_fdatasync(qm_share *s, int fd)
{
    return on_fd(s, DATASYNC, fd, 0, NULL, NULL, 0);
}

int
qm__share_ftruncate(qm_share *s, int fd, off_t length)
{
    return on_fd(s, TRUNCATE, fd, length, NULL, NULL, 0);
}

int
qm__share_lock(qm_share *s, int fd, int command, struct flock *lock)
{
    return on_fd(s, LOCK, fd, command, lock, lock, sizeof *lock);
}

int
qm__share_fstatfs(qm_share *s, int fd, struct statfs *ret)
{
    return on_fd(s, FSTATFS, fd, 0, NULL, ret, sizeof *ret);
}

GStrv
qm__share_list(qm_share *s, int dir, const char *name)
{
    g_autoptr(GStrvBuilder) names = g_strv_builder_new();
    g_autofree char *buf = g_malloc(LIST_BUFFER);
    int fd = qm__share_openat(s, dir, name, O_RDONLY | O_DIRECTORY, 0), n, code;

    if (fd < 0)
        return NULL;
    while ((n = on_fd(s, LIST, fd, 0, NULL, buf, LIST_BUFFER)) > 0) {
        for (int at = 0; at < n;) {
            const struct dirent64 *e = (const void *) (buf + at);

            if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0)
                g_strv_builder_add(names, e->d_name);
            at += e->d_reclen;
        }
    }
    code = errno;
    (void) qm__share_close(s, fd); /* only read */
    errno = code;
    return n == 0 ? g_strv_builder_end(names) : NULL;
}

/* --- by name ------------------------------------------------------------- */

enum {
    STAT,
    STATFS,
    ACCESS,
    RENAME,
    UNLINK,
    MKDIR,
    CHOWN,
    GETXATTR,
    SETXATTR,
    LGETXATTR,
    LSETXATTR,
    LINK
};

typedef struct {
    char name[PATH_MAX], other[PATH_MAX];
    union {
        struct stat st;
        struct statfs fs;
        char value[VALUE_MAX];
    };
} named;

static int64_t
run_on_name(const qm_io_call *c, void *data)
{
    named *n = data;

    switch (c->flags) {
    case STAT:
        return fstatat(c->fd, n->name, &n->st, (int) c->number);
    case STATFS:
        return statfs(n->name, &n->fs);
    case ACCESS:
        return faccessat(c->fd, n->name, (int) c->number, AT_EACCESS);
    case RENAME:
        return renameat(c->fd, n->name, c->fd, n->other);
    case UNLINK:
        return unlinkat(c->fd, n->name, (int) c->number);
    case MKDIR:
        return mkdir(n->name, (mode_t) c->number);
    case CHOWN:
        return chown(n->name, n->st.st_uid, n->st.st_gid);
    case GETXATTR:
        return getxattr(n->name, n->other, n->value, (size_t) c->number);
    case SETXATTR:
        return setxattr(n->name, n->other, n->value, (size_t) c->number, 0);
    case LGETXATTR:
        return lgetxattr(n->name, n->other, n->value, (size_t) c->number);
    case LSETXATTR:
        return lsetxattr(n->name, n->other, n->value, (size_t) c->number, 0);
    default:
        return readlink(n->name, n->other, sizeof n->other);
    }
}

static int
on_name(qm_share *s, int what, int dir, const char *name, const char *other,
        int64_t number, named *n)
{
    qm_io_call call = {run_on_name, dir, what, number, sizeof *n};

    if (g_strlcpy(n->name, name, PATH_MAX) < PATH_MAX &&
        g_strlcpy(n->other, other, PATH_MAX) < PATH_MAX)
        return (int) qm__share_call(s, &call, n, n);
    errno = ENAMETOOLONG;
    return -1;
}

int
qm__share_fstatat(qm_share *s, int dir, const char *name, struct stat *ret,
                  int flags)
{
    named n = {0};

    if (on_name(s, STAT, dir, name, "", flags, &n) < 0)
        return -1;
    *ret = n.st;
    return 0;
}

int
qm__share_statfs(qm_share *s, const char *path, struct statfs *ret)
{
    named n = {0};

    if (on_name(s, STATFS, AT_FDCWD, path, "", 0, &n) < 0)
        return -1;
    *ret = n.fs;
    return 0;
}

int
qm__share_renameat(qm_share *s, int dir, const char *from, const char *to)
{
    named n = {0};

    return on_name(s, RENAME, dir, from, to, 0, &n);
}

int
qm__share_unlinkat(qm_share *s, int dir, const char *name, int flags)
{
    named n = {0};

    return on_name(s, UNLINK, dir, name, "", flags, &n);
}

int
qm__share_mkdir(qm_share *s, const char *path, mode_t mode)
{
    named n = {0};

    return on_name(s, MKDIR, AT_FDCWD, path, "", mode, &n);
}

int
qm__share_chown(qm_share *s, const char *path, uid_t uid, gid_t gid)
{
    named n = {.st = {.st_uid = uid, .st_gid = gid}};

    return on_name(s, CHOWN, AT_FDCWD, path, "", 0, &n);
}

static ssize_t
get_attribute(qm_share *s, int what, const char *path, const char *name,
              void *value, size_t size)
{
    named n = {0};
    int length;

    g_assert(size > 0 && size <= VALUE_MAX);
    length = on_name(s, what, AT_FDCWD, path, name, (int64_t) size, &n);
    if (length > 0)
        memcpy(value, n.value, (size_t) length);
    return length;
}

static int
set_attribute(qm_share *s, int what, const char *path, const char *name,
              const void *value, size_t size)
{
    named n = {0};

    g_assert(size <= VALUE_MAX);
    memcpy(n.value, value, size);
    return on_name(s, what, AT_FDCWD, path, name, (int64_t) size, &n);
}

ssize_t
qm__share_getxattr(qm_share *s, const char *path, const char *name, void *value,
                   size_t size)
{
    return get_attribute(s, GETXATTR, path, name, value, size);
}

int
qm__share_setxattr(qm_share *s, const char *path, const char *name,
                   const void *value, size_t size)
{
    return set_attribute(s, SETXATTR, path, name, value, size);
}

ssize_t
qm__share_lgetxattr(qm_share *s, const char *path, const char *name,
                    void *value, size_t size)
{
    return get_attribute(s, LGETXATTR, path, name, value, size);
}

int
qm__share_lsetxattr(qm_share *s, const char *path, const char *name,
                    const void *value, size_t size)
{
    return set_attribute(s, LSETXATTR, path, name, value, size);
}

/* --- single calls -------------------------------------------------------- */

int
qm__path_stat(const char *path, struct stat *ret)
{
    g_autoptr(qm_share) s = qm__share_new(path, QM_SHARE_BRIEFLY);

    return qm__share_fstatat(s, AT_FDCWD, path, ret, 0);
}

int
qm__path_lstat(const char *path, struct stat *ret)
{
    g_autoptr(qm_share) s = qm__share_new(path, QM_SHARE_BRIEFLY);

    return qm__share_fstatat(s, AT_FDCWD, path, ret, AT_SYMLINK_NOFOLLOW);
}

int
qm__path_statfs(const char *path, struct statfs *ret)
{
    g_autoptr(qm_share) s = qm__share_new(path, QM_SHARE_BRIEFLY);

    return qm__share_statfs(s, path, ret);
}

uint64_t
qm__space_available(const struct statfs *fs)
{
    return fs->f_blocks == 0
               ? UINT64_MAX
               : (uint64_t) fs->f_bavail * (uint64_t) fs->f_frsize;
}

int
qm__path_access(const char *path, int mode)
{
    g_autoptr(qm_share) s = qm__share_new(path, QM_SHARE_BRIEFLY);
    named n = {0};

    return on_name(s, ACCESS, AT_FDCWD, path, "", mode, &n);
}

int
qm__path_unlink(const char *path)
{
    g_autoptr(qm_share) s = qm__share_new(path, QM_SHARE_BRIEFLY);

    return qm__share_unlinkat(s, AT_FDCWD, path, 0);
}

int
qm__path_try_open(const char *path, int flags)
{
    g_autoptr(qm_share) s = qm__share_new(path, QM_SHARE_BRIEFLY);
    int fd = qm__share_openat(s, AT_FDCWD, path, flags | O_NONBLOCK, 0600);

    return fd < 0 ? -1 : qm__share_close(s, fd);
}

ssize_t
qm__path_read(const char *path, void *buf, size_t length)
{
    g_autoptr(qm_share) s = qm__share_new(path, QM_SHARE_BRIEFLY);
    int fd = qm__share_openat(s, AT_FDCWD, path, O_RDONLY | O_NONBLOCK, 0);
    ssize_t n = fd < 0 ? -1 : qm__share_pread(s, fd, buf, length, 0);
    int code = errno;

    if (fd >= 0)
        (void) qm__share_close(s, fd); /* only read */
    errno = code;
    return n;
}

/* realpath() allocates memory, which a helper must not do. */
char *
qm__path_resolve(const char *path)
{
    g_autoptr(qm_share) s = qm__share_new(path, QM_SHARE_BRIEFLY);
    int fd = qm__share_openat(s, AT_FDCWD, path, O_PATH, 0), length;
    char link[32];
    named n = {0};

    if (fd < 0)
        return NULL;
    g_snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    length = on_name(s, LINK, AT_FDCWD, link, "", 0, &n);
    (void) qm__share_close(s, fd); /* only a path */
    return length > 0 ? g_strndup(n.other, (gsize) length) : NULL;
}

char *
qm__path_resolve_new(const char *path)
{
    g_autofree char *dir = g_path_get_dirname(path), *real_dir = NULL;
    g_autofree char *name = g_path_get_basename(path);
    char *real = qm__path_resolve(path);

    if (real != NULL || errno != ENOENT ||
        (real_dir = qm__path_resolve(dir)) == NULL)
        return real;
    return g_build_filename(real_dir, name, NULL);
}
