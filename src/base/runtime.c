/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * This node's volatile state: locks, the marker of an action under way, the
 * tombstone of an image.  It may be trusted as far as /run itself: nothing is
 * followed out of it (no symbolic links), and every directory and file in use
 * belongs to this user.  Files are replaced whole, so that a reader without
 * the lock never sees half of one.  Nothing is synced: it is meant to vanish
 * with the host.
 */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <glib/gstdio.h>
#include "fail.h"
#include "refuse.h"
#include "uuid-text.h"
#include "fd.h"
#include "runtime.h"
#include "timeouts.h"

#define DIR_PUBLIC    0711 /* QEMU's user reaches its sockets through it */
#define DIR_PRIVATE   0700
#define FILE_MAX      256 /* bytes of any of our small files */
#define ROOM          "room"
#define ROOM_SIZE     (128 * 1024) /* libvirt's note of a domain: 20 KiB */
#define LOCK_POLL_MIN (5 * QM_MS)
#define LOCK_POLL_MAX (50 * QM_MS)
#define OPEN_DIR      (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)

struct qm_lock {
    int fd; /* open file description that owns the lock */
};

static bool
fail(GError **error, const char *what, const char *path, int code)
{
    return qm__fail(error, code == ENOENT ? QM_ERROR_NOT_FOUND : QM_ERROR_IO,
                    "cannot %s %s: %s", what, path, g_strerror(code));
}

/* --- names --- */

const char *
qm__run_dir(void)
{
    /* NULL in a set-user-ID program, whatever the caller's environment. */
    const char *dir = secure_getenv("QM_RUN_DIR");

    return dir != NULL && *dir == '/' ? dir : QM_RUNSTATEDIR "/quickmig";
}

const char *
qm__state_dir(void)
{
    const char *dir = secure_getenv("QM_STATE_DIR");

    return dir != NULL && *dir == '/' ? dir : QM_LOCALSTATEDIR "/lib/quickmig";
}

char *
qm__vm_path(const uint8_t *uuid, const char *file)
{
    return g_build_filename(qm__run_dir(), "vm", QM_UUID_TEXT(uuid), file,
                            NULL);
}

void
qm__unblock_saves(const uint8_t *uuid)
{
    g_autofree char *pattern = g_build_filename(
        qm__run_dir(), "vm", uuid != NULL ? QM_UUID_TEXT(uuid) : "*",
        "save-*.fifo", NULL);
    glob_t found = {0};

    (void) glob(pattern, GLOB_NOSORT, NULL, &found); /* usually no match */
    for (size_t i = 0; i < found.gl_pathc; i++) {
        int fd = open(found.gl_pathv[i],
                      O_RDONLY | O_NONBLOCK | O_CLOEXEC | O_NOFOLLOW);

        if (fd >= 0)
            (void) close(fd);
    }
    globfree(&found);
}

char *
qm__state_path(const char *dir, const uint8_t *uuid)
{
    return g_build_filename(qm__state_dir(), dir, QM_UUID_TEXT(uuid), NULL);
}

static char *
gate_path(const uint8_t *uuid, const char *disk, const char *suffix)
{
    g_autofree char *safe = g_strdup(disk);

    g_strcanon(safe, G_CSET_A_2_Z G_CSET_a_2_z G_CSET_DIGITS "_-", '_');
    return g_strdup_printf("%s/gate/%s-%s.%s", qm__run_dir(),
                           QM_UUID_TEXT(uuid), safe, suffix);
}

char *
qm__gate_socket(const uint8_t *uuid, const char *disk)
{
    return gate_path(uuid, disk, "sock");
}

char *
qm__gate_vhost(const uint8_t *uuid, const char *disk)
{
    return gate_path(uuid, disk, QM_GATE_VHOST);
}

char *
qm__gate_control(const uint8_t *uuid, const char *disk)
{
    return gate_path(uuid, disk, "control");
}

/* --- directories --- */

/* Opens @name in @parent and checks that it is ours alone to change. */
static bool
open_dir(int parent, const char *name, int *ret_fd, GError **error)
{
    struct stat st;
    g_auto(qm_fd) fd = openat(parent, name, OPEN_DIR);

    if (fd < 0)
        return fail(error, "open directory", name, errno);
    if (fstat(fd, &st) < 0)
        return fail(error, "stat directory", name, errno);
    if (st.st_uid != geteuid() || (st.st_mode & (S_IWGRP | S_IWOTH)) != 0)
        return qm__fail(
            error, QM_ERROR_REFUSED,
            "directory %s below %s is writable by others (owner %u, "
            "mode %04o): remove it",
            name, qm__run_dir(), (unsigned) st.st_uid, st.st_mode & 07777u);
    *ret_fd = fd;
    fd = -1; /* the caller's now */
    return true;
}

/* The caller closes @ret_fd in any case. */
static bool
make_dir(int parent, const char *name, mode_t mode, int *ret_fd, GError **error)
{
    if (mkdirat(parent, name, DIR_PRIVATE) < 0 && errno != EEXIST)
        return fail(error, "create directory", name, errno);
    return open_dir(parent, name, ret_fd, error) &&
           (fchmod(*ret_fd, mode) == 0 || /* whatever the umask was */
            fail(error, "set mode of directory", name, errno));
}

static bool
make_leaf(int parent, const char *name, mode_t mode, GError **error)
{
    g_auto(qm_fd) fd = -1;

    return make_dir(parent, name, mode, &fd, error);
}

bool
qm__runtime_prepare(const uint8_t *uuid, GError **error)
{
    g_auto(qm_fd) base = -1, vms = -1;

    return make_dir(AT_FDCWD, qm__run_dir(), DIR_PUBLIC, &base, error) &&
           make_leaf(base, "gate", DIR_PUBLIC, error) &&
           make_leaf(base, "lun", DIR_PRIVATE, error) &&
           make_leaf(base, "turn", DIR_PRIVATE, error) &&
           make_dir(base, "vm", DIR_PRIVATE, &vms, error) &&
           (uuid == NULL ||
            make_leaf(vms, QM_UUID_TEXT(uuid), DIR_PRIVATE, error));
}

/* The VM's directory; NOT_FOUND when it was never prepared. */
static bool
open_vm_dir(const uint8_t *uuid, int *ret_fd, GError **error)
{
    g_auto(qm_fd) base = -1, vms = -1;

    return open_dir(AT_FDCWD, qm__run_dir(), &base, error) &&
           open_dir(base, "vm", &vms, error) &&
           open_dir(vms, QM_UUID_TEXT(uuid), ret_fd, error);
}

/* --- locks --- */

static bool
check_file(int fd, const char *path, GError **error)
{
    struct stat st;

    if (fstat(fd, &st) < 0)
        return fail(error, "stat", path, errno);
    if (!S_ISREG(st.st_mode) || st.st_uid != geteuid())
        return qm__refuse(
            error, "%s is not a regular file of this user: remove it", path);
    return true;
}

static bool
set_lock(int fd, short type)
{
    struct flock lock = {.l_type = type, .l_whence = SEEK_SET};

    return fcntl(fd, F_OFD_SETLK, &lock) == 0;
}

/* Who holds it, as the holder wrote it: for messages only. */
static void
write_holder(int fd)
{
    g_autofree char *text = g_strdup_printf(
        "%s, pid %d\n", program_invocation_short_name, (int) getpid());

    /* Failure costs a name in a message, nothing else. */
    if (ftruncate(fd, 0) == 0)
        (void) !pwrite(fd, text, strlen(text), 0);
}

static void
read_holder(int fd, char text[static FILE_MAX])
{
    ssize_t n = pread(fd, text, FILE_MAX - 1, 0);

    text[n > 0 ? n : 0] = '\0';
}

static bool
fail_busy(int fd, const char *path, const char *what, GError **error)
{
    char holder[FILE_MAX];

    read_holder(fd, holder);
    g_strstrip(holder);
    g_strcanon(holder, G_CSET_A_2_Z G_CSET_a_2_z G_CSET_DIGITS " ,._-", '?');
    return qm__fail(error, QM_ERROR_BUSY, "%s is busy: lock %s is held by %s",
                    what, path, *holder != '\0' ? holder : "another process");
}

/* Polls: a blocking lock could not be given a deadline without signals. */
static bool
wait_lock(int fd, const char *path, const char *what, int64_t deadline,
          GError **error)
{
    int64_t pause = LOCK_POLL_MIN;

    while (!set_lock(fd, F_WRLCK)) {
        if (errno != EAGAIN && errno != EACCES && errno != EINTR)
            return fail(error, "lock", path, errno);
        if (!qm__poll_again(pause, deadline))
            return fail_busy(fd, path, what, error);
        pause = MIN(pause * 2, LOCK_POLL_MAX);
    }
    return true;
}

bool
qm__lock_take(const char *path, const char *what, int64_t deadline,
              qm_lock **ret_lock, GError **error)
{
    int fd = open(
        path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK | O_NOCTTY,
        0600);

    if (fd < 0)
        return fail(error, "open lock", path, errno);
    if (!check_file(fd, path, error) ||
        !wait_lock(fd, path, what, deadline, error)) {
        close(fd);
        return false;
    }
    write_holder(fd);
    *ret_lock = g_new(qm_lock, 1);
    (*ret_lock)->fd = fd;
    return true;
}

/* The file stays: removing it would let two processes lock two files. */
void
qm__lock_release(qm_lock *lock)
{
    if (lock == NULL)
        return;
    (void) !ftruncate(lock->fd, 0); /* only a name for messages */
    /* Explicitly: a child forked meanwhile shares the description. */
    (void) set_lock(lock->fd, F_UNLCK);
    close(lock->fd);
    g_free(lock);
}

bool
qm__lock_holder(const char *path, pid_t *ret_pid, GError **error)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    g_auto(qm_fd) fd =
        open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC | O_NONBLOCK);
    char text[FILE_MAX];
    const char *at;

    *ret_pid = 0;
    if (fd < 0)
        return errno == ENOENT || fail(error, "open lock", path, errno);
    if (fcntl(fd, F_OFD_GETLK, &lock) < 0)
        return fail(error, "stat lock", path, errno);
    read_holder(fd, text);
    if (lock.l_type == F_UNLCK)
        return true;
    at = strstr(text, "pid ");
    *ret_pid = at != NULL ? (pid_t) strtol(at + strlen("pid "), NULL, 10) : -1;
    return true;
}

bool
qm__lock_is_held(const char *path)
{
    pid_t holder;

    return qm__lock_holder(path, &holder, NULL) && holder != 0;
}

/* --- small files --- */

/* Caller holds the VM's lock, so the temporary name is ours. */
bool
qm__note_write(const uint8_t *uuid, const char *name, const char *text,
               GError **error)
{
    g_autofree char *temporary = g_strconcat(name, ".new", NULL);
    size_t length = strlen(text);
    g_auto(qm_fd) dir = -1, fd = -1;

    if (!open_vm_dir(uuid, &dir, error))
        return false;
    (void) unlinkat(dir, temporary, 0); /* of a writer that was killed */
    fd = openat(dir, temporary,
                O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0 || write(fd, text, length) != (ssize_t) length)
        return fail(error, "write", name, errno != 0 ? errno : EIO);
    return renameat(dir, temporary, dir, name) == 0 ||
           fail(error, "write", name, errno);
}

/* NOT_FOUND: no such file. */
static bool
read_file(const uint8_t *uuid, const char *name, char **ret_text,
          GError **error)
{
    char text[FILE_MAX];
    ssize_t n = -1;
    g_auto(qm_fd) dir = -1, fd = -1;

    if (!open_vm_dir(uuid, &dir, error))
        return false;
    fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || (n = read(fd, text, sizeof text - 1)) < 0)
        return fail(error, "read", name, errno);
    text[n] = '\0';
    *ret_text = g_strdup(g_strchomp(text));
    return true;
}

void
qm__note_remove(const uint8_t *uuid, const char *name)
{
    g_auto(qm_fd) dir = -1;

    if (open_vm_dir(uuid, &dir, NULL)) /* else it was never prepared */
        (void) unlinkat(dir, name, 0);
}

bool
qm__marker_set(const uint8_t *uuid, const char *action, GError **error)
{
    g_autofree char *text = g_strdup_printf("%.200s\n", action);

    return qm__note_write(uuid, "action", text, error);
}

void
qm__marker_clear(const uint8_t *uuid)
{
    /* A marker that stays makes the next action look twice: harmless. */
    qm__note_remove(uuid, "action");
}

char *
qm__marker_get(const uint8_t *uuid)
{
    g_autoptr(GError) error = NULL;
    char *text;

    if (read_file(uuid, "action", &text, &error))
        return text;
    if (g_error_matches(error, QM_ERROR, QM_ERROR_NOT_FOUND))
        return NULL;
    return g_strdup("unknown"); /* unsure: as if cut off */
}

/* @ret_id: 0 without tombstone.  false: there is one, but unreadable. */
static bool
read_tombstone(const uint8_t *uuid, uint64_t *ret_id)
{
    g_autoptr(GError) error = NULL;
    g_autofree char *text = NULL;
    uint64_t id = 0;

    if (read_file(uuid, "tombstone", &text, &error)) {
        if (!g_ascii_string_to_unsigned(text, 10, 0, UINT64_MAX, &id, NULL))
            return false;
    } else if (!g_error_matches(error, QM_ERROR, QM_ERROR_NOT_FOUND)) {
        return false;
    }
    *ret_id = id;
    return true;
}

bool
qm__tombstone_set(const uint8_t *uuid, uint64_t image_id, GError **error)
{
    g_autofree char *text = NULL;
    uint64_t old;

    if (read_tombstone(uuid, &old) && old > image_id)
        return true; /* never goes back */
    text = g_strdup_printf("%" PRIu64 "\n", image_id);
    return qm__note_write(uuid, "tombstone", text, error);
}

bool
qm__tombstone_is_set(const uint8_t *uuid, uint64_t image_id)
{
    uint64_t id;

    if (!read_tombstone(uuid, &id))
        return true; /* unsure: costs a slower restore, nothing else */
    return id != 0 && image_id <= id;
}

bool
qm__note_stamp(const uint8_t *uuid, const char *name, GError **error)
{
    g_autofree char *text = g_strdup_printf("%" PRIi64 "\n", qm__now());

    return qm__note_write(uuid, name, text, error);
}

int64_t
qm__note_age(const uint8_t *uuid, const char *name)
{
    g_autofree char *text = qm__note_read(uuid, name);
    int64_t then = text != NULL ? g_ascii_strtoll(text, NULL, 10) : 0;
    int64_t now = qm__now();

    return then > 0 && then <= now ? now - then : INT64_MAX;
}

void
qm__room_keep(const uint8_t *uuid)
{
    g_auto(qm_fd) dir = -1, fd = -1;

    if (!open_vm_dir(uuid, &dir, NULL))
        return;
    fd = openat(dir, ROOM, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    /* There is none left: then nothing of it must be taken. */
    if (fd >= 0 && posix_fallocate(fd, 0, ROOM_SIZE) != 0)
        (void) unlinkat(dir, ROOM, 0);
}

void
qm__room_use(const uint8_t *uuid)
{
    qm__note_remove(uuid, ROOM);
}

char *
qm__note_read(const uint8_t *uuid, const char *name)
{
    char *text = NULL;

    return read_file(uuid, name, &text, NULL) ? text : NULL;
}
