/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "fail.h"
#include "share-files.h"
#include <errno.h>
#include <fcntl.h>
#include <quickmig/error.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>
#include "fd.h"
#include "fs-cache.h"
#include "share.h"
#include "timeouts.h"

#define WAIT     (30 * QM_S)
#define LOAD_MAX (16 * 1024 * 1024)
#define ASK_MS   500

static qm_share *
share_of(const char *path)
{
    qm_share *s = qm__share_new(path, qm__deadline_in(WAIT));

    qm__fs_revalidate(s, path);
    return s;
}

bool
qm__file_stat(const char *path, struct stat *ret, GError **error)
{
    g_autoptr(qm_share) s = share_of(path);

    if (qm__share_fstatat(s, AT_FDCWD, path, ret, 0) == 0)
        return true;
    *ret = (struct stat){0};
    return errno == ENOENT || qm__share_failed(s, "cannot check", path, error);
}

bool
qm__file_may_exist(const char *path)
{
    struct stat st;

    return !qm__file_stat(path, &st, NULL) || st.st_mode != 0;
}

/* Closes @fd, which may be -1, and reports errno unless @ok. */
static bool
finish(qm_share *s, int fd, bool ok, const char *what, const char *path,
       GError **error)
{
    if (!ok)
        (void) qm__share_failed(s, what, path, error);
    if (fd >= 0)
        (void) qm__share_close(s, fd); /* writers have synced */
    return ok;
}

static bool
take_data(const char *path, size_t most, GString **data, GBytes **ret,
          GError **error)
{
    if ((*data)->len > most)
        return qm__fail(error, QM_ERROR_INVALID, "%s is larger than %zu bytes",
                        path, most);
    *ret = g_string_free_to_bytes(g_steal_pointer(data));
    return true;
}

bool
qm__file_read(const char *path, size_t most, GBytes **ret, GError **error)
{
    g_autoptr(qm_share) s = share_of(path);
    g_autoptr(GString) data = g_string_new(NULL);
    int fd = qm__share_openat(s, AT_FDCWD, path,
                              O_RDONLY | O_CLOEXEC | O_NONBLOCK, 0);
    char buf[32768];
    ssize_t n = -1;

    while (fd >= 0 && data->len <= most &&
           (n = qm__share_pread(s, fd, buf, sizeof buf, (off_t) data->len)) > 0)
        g_string_append_len(data, buf, n);
    return finish(s, fd, n >= 0, "cannot read", path, error) &&
           take_data(path, most, &data, ret, error);
}

/* It may be a pipe, or a device without an end. */
static bool
read_local(const char *path, size_t most, GBytes **ret, GError **error)
{
    g_auto(qm_fd) fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    g_autoptr(GString) data = g_string_new(NULL);
    char buf[32768];
    ssize_t n = -1;

    while (fd >= 0 && data->len <= most &&
           (n = TEMP_FAILURE_RETRY(read(fd, buf, sizeof buf))) > 0)
        g_string_append_len(data, buf, n);
    if (n < 0)
        return qm__fail(error,
                        errno == ENOENT ? QM_ERROR_NOT_FOUND : QM_ERROR_IO,
                        "%s: %s", path, g_strerror(errno));
    return take_data(path, most, &data, ret, error);
}

bool
qm__file_load(const char *path, char **ret, size_t *ret_length, GError **error)
{
    g_autoptr(qm_mount) mount = qm__remote_mount(path);
    g_autoptr(GBytes) data = NULL;

    if (mount == NULL ? !read_local(path, LOAD_MAX, &data, error)
                      : !qm__path_responds(path, error) ||
                            !qm__file_read(path, LOAD_MAX, &data, error))
        return false;
    *ret = g_memdup2(g_bytes_get_data(data, NULL), g_bytes_get_size(data) + 1);
    if (ret_length != NULL)
        *ret_length = g_bytes_get_size(data);
    return true;
}

bool
qm__file_write(const char *path, const void *data, size_t length,
               GError **error)
{
    g_autofree char *draft = g_strconcat(path, ".new", NULL);
    g_autoptr(qm_share) s = share_of(draft);
    int fd = qm__share_openat(
        s, AT_FDCWD, draft,
        O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    size_t done = 0;
    ssize_t n;

    while (fd >= 0 && done < length &&
           (n = qm__share_pwrite(s, fd, (const char *) data + done,
                                 length - done, (off_t) done)) > 0)
        done += (size_t) n;
    if (finish(s, fd, fd >= 0 && done == length && qm__share_fsync(s, fd) == 0,
               "cannot write", path, error))
        return qm__file_rename(draft, path, error);
    if (fd >= 0) /* if this fails, the next write replaces it */
        (void) qm__share_unlinkat(s, AT_FDCWD, draft, 0);
    return false;
}

typedef struct {
    struct stat like; /* st_mode 0: none */
    char path[PATH_MAX];
} flush_request;

/* A file system without owners or modes refuses even a change to the same. */
static bool
make_alike(int fd, const struct stat *like)
{
    struct stat is;

    return fstat(fd, &is) == 0 &&
           (is.st_mode == like->st_mode ||
            fchmod(fd, like->st_mode & ALLPERMS) == 0) &&
           ((is.st_uid == like->st_uid && is.st_gid == like->st_gid) ||
            fchown(fd, like->st_uid, like->st_gid) == 0);
}

static int64_t
run_flush(const qm_io_call *call, void *data)
{
    const flush_request *r = data;
    g_auto(qm_fd) fd = open(r->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);

    if (fd < 0 || (r->like.st_mode != 0 && !make_alike(fd, &r->like)))
        return -1;
    return fsync(fd);
}

/* Not with the program sync: that of uutils flushes all file systems instead,
 * and reports no error. */
bool
qm__file_flush(const char *path, const struct stat *like,
               bool (*keep_waiting)(void *, GError **), void *opaque,
               GError **error)
{
    const qm_io_call call = {.run = run_flush, .length = sizeof(flush_request)};
    qm_io_helper *h = qm__io_helper_get();
    int64_t result = -1;
    bool waits = true;
    int code = errno;

    if (h != NULL) {
        flush_request *r = qm__io_helper_data(h);

        r->like = like != NULL ? *like : (struct stat){0};
        g_strlcpy(r->path, path, sizeof r->path);
        if (qm__io_helper_submit(h, &call))
            while (waits && !qm__io_helper_wait(h, ASK_MS, &result))
                waits = keep_waiting(opaque, error);
        code = errno;
        qm__io_helper_put(h, true);
    }
    return waits && (result == 0 ||
                     qm__fail(error, QM_ERROR_IO, "cannot complete %s: %s",
                              path, g_strerror(code)));
}

bool
qm__file_rename(const char *from, const char *to, GError **error)
{
    g_autofree char *dir = g_path_get_dirname(to);
    g_autoptr(qm_share) s = share_of(from);
    int fd = qm__share_openat(s, AT_FDCWD, dir,
                              O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0);

    return finish(s, fd,
                  fd >= 0 && qm__share_renameat(s, AT_FDCWD, from, to) == 0 &&
                      (qm__share_fsync(s, fd) == 0 || errno == EINVAL),
                  "cannot rename", from, error);
}

bool
qm__file_remove(const char *path, GError **error)
{
    g_autoptr(qm_share) s = share_of(path);
    g_auto(GStrv) names = NULL;

    if (qm__share_unlinkat(s, AT_FDCWD, path, 0) == 0 || errno == ENOENT)
        return true;
    if (errno != EISDIR || (names = qm__share_list(s, AT_FDCWD, path)) == NULL)
        return qm__share_failed(s, "cannot delete", path, error);
    for (char **name = names; *name != NULL; name++) {
        g_autofree char *child = g_build_filename(path, *name, NULL);

        if (!qm__file_remove(child, error))
            return false;
    }
    return qm__share_unlinkat(s, AT_FDCWD, path, AT_REMOVEDIR) == 0 ||
           qm__share_failed(s, "cannot delete", path, error);
}

bool
qm__dir_make(const char *path, GError **error)
{
    g_autoptr(qm_share) s = share_of(path);

    return qm__share_mkdir(s, path, 0700) == 0 || errno == EEXIST ||
           qm__share_failed(s, "cannot create", path, error);
}

static int
by_name(const void *a, const void *b)
{
    return strverscmp(*(char *const *) a, *(char *const *) b);
}

bool
qm__dir_list(const char *path, GStrv *ret, GError **error)
{
    g_autoptr(qm_share) s = share_of(path);
    GStrv names = qm__share_list(s, AT_FDCWD, path);

    if (names == NULL) {
        (void) qm__share_failed(s, "cannot list", path, error);
        return false;
    }
    qsort(names, g_strv_length(names), sizeof *names, by_name);
    *ret = names;
    return true;
}
