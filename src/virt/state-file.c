/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * QEMU writes UEFI variables in place, a block at a time, and the firmware in
 * the guest orders its writes so that every one of them leaves a valid store. A
 * reader who is overtaken sees a mixture that never was.  So what is read
 * counts only if the file has not changed for QUIET before, and not meanwhile.
 * swtpm replaces its file by renaming: whoever has it open has a whole one.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "base/fail.h"
#include "base/fd.h"
#include "base/file-system.h"
#include "base/timeouts.h"
#include "state-file.h"
#include "base/share.h"

#define QUIET     (20 * QM_MS) /* more than a tick of the files' clock */
#define AGAIN     (100 * QM_MS)
#define QEMU_CONF "/etc/libvirt/qemu.conf"
#define LABEL     "trusted.quickmig.run"

static bool
fail(const char *what, const char *path, GError **error)
{
    int code = errno == ENOENT || errno == ENOTDIR  ? QM_ERROR_NOT_FOUND
               : errno == ENOSPC || errno == EDQUOT ? QM_ERROR_NO_SPACE
                                                    : QM_ERROR_IO;

    return qm__fail(error, code, "%s %s: %s", what, path, g_strerror(errno));
}

static void
stamp(const struct stat *st, qm_stamp *ret)
{
    ret->inode = st->st_ino;
    ret->size = (uint64_t) st->st_size;
    ret->mtime_ns =
        st->st_mtim.tv_sec * INT64_C(1000000000) + st->st_mtim.tv_nsec;
}

static bool
check(const struct stat *st, const char *path, GError **error)
{
    if (S_ISREG(st->st_mode) && st->st_size > 0)
        return true;
    return qm__fail(error,
                    S_ISREG(st->st_mode) ? QM_ERROR_NOT_FOUND : QM_ERROR_IO,
                    "%s is %s", path,
                    S_ISREG(st->st_mode) ? "empty" : "not a regular file");
}

bool
qm__state_look(const char *path, qm_stamp *ret, GError **error)
{
    struct stat st;

    if (qm__path_lstat(path, &st) < 0)
        return fail("checking", path, error);
    if (!check(&st, path, error))
        return false;
    stamp(&st, ret);
    return true;
}

/* --- whose it is --------------------------------------------------------- */

/* Who may not set one does not see any either: then an empty one cannot be set.
 */
bool
qm__state_get_label(const char *path, qm_run_label *ret)
{
    static const qm_run_label none;
    qm_run_label label;
    g_autoptr(qm_share) s = qm__share_new(path, QM_SHARE_BRIEFLY);
    bool ok = qm__share_lgetxattr(s, path, LABEL, &label, sizeof label) ==
              sizeof label;

    *ret = ok ? label : none;
    return ok || (errno != ETIMEDOUT &&
                  qm__share_lsetxattr(s, path, LABEL, &none, sizeof none) == 0);
}

/* Where that fails, owners are asked for instead. */
void
qm__state_set_label(const char *path, const qm_run_label *label)
{
    g_autoptr(qm_share) s = qm__share_new(path, QM_SHARE_BRIEFLY);

    (void) qm__share_lsetxattr(s, path, LABEL, label, sizeof *label);
}

/* What is behind FUSE is anything; labels tell it apart. */
bool
qm__state_is_shared(const char *path)
{
    qm_run_label ignored;
    qm_fs_kind kind = qm__fs_kind(path);

    return kind == QM_FS_SHARED ||
           (kind == QM_FS_FUSE && !qm__state_get_label(path, &ignored));
}

/* --- reading ------------------------------------------------------------- */

static bool
is_quiet(const qm_stamp *s)
{
    int64_t age = g_get_real_time() - s->mtime_ns / 1000;

    return age >= QUIET || age < 0; /* a clock that was set back */
}

static bool
read_all(int fd, const char *path, size_t length, GBytes **ret, GError **error)
{
    g_autofree uint8_t *buf = g_malloc(length);
    size_t have = 0;

    while (have < length) {
        ssize_t n = pread(fd, buf + have, length - have, (off_t) have);

        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return fail("reading", path, error);
        if (n == 0)
            return qm__fail(error, QM_ERROR_BUSY,
                            "%s was truncated while it was read", path);
        have += (size_t) n;
    }
    *ret = g_bytes_new_take(g_steal_pointer(&buf), length);
    return true;
}

/* BUSY: it is being written to. */
static bool
read_once(int fd, const char *path, size_t most, bool quiet, GBytes **ret,
          qm_stamp *ret_stamp, GError **error)
{
    g_autoptr(GBytes) data = NULL;
    qm_stamp before, after;
    struct stat st;

    if (fstat(fd, &st) < 0)
        return fail("checking", path, error);
    if (!check(&st, path, error))
        return false;
    if ((uint64_t) st.st_size > most)
        return qm__fail(error, QM_ERROR_NO_SPACE, "%s is larger than %zu MiB",
                        path, most >> 20);
    stamp(&st, &before);
    if ((quiet && !is_quiet(&before)) ||
        !read_all(fd, path, (size_t) st.st_size, &data, error) ||
        fstat(fd, &st) < 0)
        goto busy;
    stamp(&st, &after);
    if (memcmp(&before, &after, sizeof before) != 0)
        goto busy;
    *ret = g_steal_pointer(&data);
    *ret_stamp = after;
    return true;
busy:
    if (error != NULL && *error == NULL)
        g_set_error(error, QM_ERROR, QM_ERROR_BUSY, "%s is being written to",
                    path);
    return false;
}

bool
qm__sync_parent(const char *path, GError **error)
{
    g_autofree char *dir = g_path_get_dirname(path);
    g_auto(qm_fd) fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return (fd >= 0 && fsync(fd) == 0) || fail("writing", dir, error);
}

/* swtpm's file is a new one each time. */
static bool
sync_both(int fd, const char *path)
{
    return fdatasync(fd) == 0 && qm__sync_parent(path, NULL);
}

bool
qm__state_sync(const char *path)
{
    g_auto(qm_fd) fd =
        open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);

    return fd >= 0 && sync_both(fd, path);
}

bool
qm__state_read(const char *path, size_t most, int64_t until, GBytes **ret,
               qm_stamp *ret_stamp, GError **error)
{
    for (;;) {
        int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
        GError *why = NULL;
        bool ok;

        if (fd < 0)
            return fail("opening", path, error);
        ok = read_once(fd, path, most, until != 0, ret, ret_stamp, &why);
        if (ok && !sync_both(fd, path)) {
            ok = fail("syncing", path, &why);
            g_clear_pointer(ret, g_bytes_unref);
        }
        (void) close(fd);
        if (ok)
            return true;
        if (!g_error_matches(why, QM_ERROR, QM_ERROR_BUSY) || qm__passed(until))
            return qm__propagate(error, &why);
        g_error_free(why);
        g_usleep(AGAIN);
    }
}

/* --- writing ------------------------------------------------------------- */

/* QEMU and swtpm have to get through, whatever our umask is. */
static bool
make_parents(const char *dir, GError **error)
{
    g_autofree char *above = g_path_get_dirname(dir);

    if (access(dir, F_OK) == 0)
        return true;
    if (!make_parents(above, error))
        return false;
    return (mkdir(dir, 0711) == 0 && chmod(dir, 0711) == 0) ||
           errno == EEXIST || fail("making", dir, error);
}

/* The file's own directory belongs to @uid, where it has to be made. */
static bool
make_directory(const char *path, uid_t uid, gid_t gid, GError **error)
{
    g_autofree char *dir = g_path_get_dirname(path);
    g_autofree char *above = g_path_get_dirname(dir);

    if (access(dir, F_OK) == 0)
        return true;
    return make_parents(above, error) &&
           ((mkdir(dir, 0700) == 0 && lchown(dir, uid, gid) == 0) ||
            fail("making", dir, error));
}

static bool
write_new(const char *path, GBytes *data, uid_t uid, gid_t gid, GError **error)
{
    g_auto(qm_fd) fd = -1;

    if (unlink(path) < 0 && errno != ENOENT)
        return fail("removing", path, error);
    fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0)
        return fail("making", path, error);
    if (!qm__fd_write(fd, g_bytes_get_data(data, NULL),
                      g_bytes_get_size(data)) ||
        fsync(fd) < 0)
        return fail("writing", path, error);
    return fchown(fd, uid, gid) == 0 ||
           fail("changing the owner of", path, error);
}

static bool
keep_aside(const char *path, GError **error)
{
    g_autofree char *old = g_strconcat(path, ".old", NULL);

    return rename(path, old) == 0 || errno == ENOENT ||
           fail("renaming", path, error);
}

bool
qm__state_write(const char *path, GBytes *data, uid_t uid, gid_t gid,
                bool aside, GError **error)
{
    g_autofree char *new = g_strconcat(path, ".quickmig", NULL);
    struct stat st;

    if (lstat(path, &st) == 0 && S_ISREG(st.st_mode)) {
        uid = st.st_uid;
        gid = st.st_gid;
    }
    if (make_directory(path, uid, gid, error) &&
        write_new(new, data, uid, gid, error) &&
        (!aside || keep_aside(path, error)) &&
        (rename(new, path) == 0 || fail("replacing", path, error)))
        return qm__sync_parent(path, error);
    (void) unlink(new);
    return false;
}

/* --- swtpm --------------------------------------------------------------- */

bool
qm__state_tpm_is_taken(const char *path)
{
    g_autofree char *dir = g_path_get_dirname(path);
    g_autofree char *lock = g_build_filename(dir, ".lock", NULL);
    g_auto(qm_fd) fd =
        open(lock, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    struct flock held = {.l_type = F_WRLCK, .l_whence = SEEK_SET};

    return fd >= 0 && fcntl(fd, F_GETLK, &held) == 0 && held.l_type != F_UNLCK;
}

/* The value of `name = "value"`; NULL: not set. */
static char *
setting(const char *conf, const char *name)
{
    g_autofree char *pattern =
        g_strdup_printf("^\\s*%s\\s*=\\s*\"([^\"]+)\"", name);
    g_autoptr(GRegex) regex =
        g_regex_new(pattern, G_REGEX_MULTILINE, (GRegexMatchFlags) 0, NULL);
    g_autoptr(GMatchInfo) match = NULL;

    if (regex == NULL || !g_regex_match(regex, conf, 0, &match))
        return NULL;
    return g_match_info_fetch(match, 1);
}

void
qm__state_swtpm_user(uid_t *ret_uid, gid_t *ret_gid)
{
    g_autofree char *conf = NULL;
    g_autofree char *user = NULL;
    g_autofree char *group = NULL;
    char buf[4096];
    struct passwd pw, *p = NULL;
    struct group gr, *g = NULL;

    if (g_file_get_contents(QEMU_CONF, &conf, NULL, NULL)) {
        user = setting(conf, "swtpm_user");
        group = setting(conf, "swtpm_group");
    }
    /* libvirt's own choice; without such a user it is root. */
    *ret_uid = getpwnam_r(user != NULL ? user : "tss", &pw, buf, sizeof buf,
                          &p) == 0 &&
                       p != NULL
                   ? p->pw_uid
                   : 0;
    *ret_gid = getgrnam_r(group != NULL ? group : "tss", &gr, buf, sizeof buf,
                          &g) == 0 &&
                       g != NULL
                   ? g->gr_gid
                   : 0;
}
