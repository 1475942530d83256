/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Files are real, but they get virtual timestamps, and a call on the shared
 * file system first asks the simulator for a fault.  Nothing here allocates or
 * locks, because quickmig's I/O helper is a raw clone() of a threaded process.
 */
#undef _FORTIFY_SOURCE /* its inline functions cannot be replaced */
#include "config.h"
#include <mntent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <sched.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
#include <utime.h>
#include "local.h"
#include "page.h"
#include "wire.h"

#define SHARED  "/run/shared"
#define OVERLAY "/run/node" /* its proc/ overrides files of /proc */

static bool
is_shared(int fd, const char *name)
{
    struct stat st;

    if (name[0] == '/')
        return strncmp(name, SHARED, strlen(SHARED)) == 0;
    return fstat(fd, &st) == 0 &&
           (int64_t) st.st_dev == sim_get_page()->shared_device;
}

/* Of @name in the directory @fd, or of @fd itself if @name is empty. */
static bool
fails(const char *call, int fd, const char *name)
{
    char link[32], path[PATH_MAX] = "";

    if (!is_shared(fd, name) ||
        (!sim_get_page()->report_files && access(OVERLAY "/cut", F_OK) != 0))
        return false;
    (void) sprintf(link, "/proc/self/fd/%d", fd);
    if (name[0] == '\0' && readlink(link, path, sizeof path - 1) > 0)
        name = path;
    errno = sim_status(FIELDS(call, name));
    return errno != 0;
}

/* --- timestamps ---------------------------------------------------------- */

static int
set_times(int fd, const char *name, const struct timespec *times, int flags)
{
    struct timespec now[2];

    (void) clock_gettime(CLOCK_REALTIME, &now[0]);
    now[1] = now[0];
    return (int) syscall(SYS_utimensat, fd, name, times != NULL ? times : now,
                         flags);
}

int
utimensat(int dir, const char *name, const struct timespec times[2], int flags)
{
    return set_times(dir, name, times, flags);
}

int
futimens(int fd, const struct timespec times[2])
{
    return set_times(fd, NULL, times, 0);
}

int
utime(const char *path, const struct utimbuf *times)
{
    return times != NULL ? REAL(utime)(path, times)
                         : set_times(AT_FDCWD, path, NULL, 0);
}

/* The kernel's timestamps are far in the virtual future.  Returns @result. */
static long
restamp(int fd, long result)
{
    const sim_page *page = sim_get_page();
    struct stat st;

    if (result >= 0 && fstat(fd, &st) == 0 && S_ISREG(st.st_mode) &&
        (sim_is_local(st.st_dev) ||
         (int64_t) st.st_dev == page->shared_device) &&
        st.st_mtime > time(NULL))
        (void) futimens(fd, NULL);
    return result;
}

ssize_t
write(int fd, const void *data, size_t size)
{
    ssize_t written = sim_is_read_only(fd, "")
                          ? -1
                          : restamp(fd, syscall(SYS_write, fd, data, size));

    return sim_log_fails(fd) ? -1 : written; /* the test keeps the line */
}

/* --- calls that can fail ------------------------------------------------- */

static int
open_file(int dir, const char *name, int flags, va_list rest)
{
    bool creates = (flags & O_CREAT) || (flags & O_TMPFILE) == O_TMPFILE;
    mode_t mode = creates ? va_arg(rest, mode_t) : 0;
    char other[PATH_MAX];
    int fd;

    if (strncmp(name, "/proc/", 6) == 0 && !(flags & O_DIRECTORY)) {
        (void) snprintf(other, sizeof other, OVERLAY "%s", name);
        if (access(other, F_OK) == 0)
            name = other;
    }
    if (fails("file.open", dir, name) || sim_refuses_open(dir, name, flags))
        return -1;
    fd = (int) syscall(SYS_openat, dir, name, flags, mode);
    return creates ? (int) restamp(fd, fd) : fd;
}

int
openat(int dir, const char *name, int flags, ...)
{
    va_list rest;
    int fd;

    va_start(rest, flags);
    fd = open_file(dir, name, flags, rest);
    va_end(rest);
    return fd;
}

int
open(const char *name, int flags, ...)
{
    va_list rest;
    int fd;

    va_start(rest, flags);
    fd = open_file(AT_FDCWD, name, flags, rest);
    va_end(rest);
    return fd;
}

int open64(const char *name, int flags, ...) __attribute__((alias("open")));

ssize_t
pread(int fd, void *data, size_t size, off_t at)
{
    return fails("file.read", fd, "")
               ? -1
               : syscall(SYS_pread64, fd, data, size, at);
}

ssize_t
pwrite(int fd, const void *data, size_t size, off_t at)
{
    return fails("file.write", fd, "") || sim_is_read_only(fd, "")
               ? -1
               : restamp(fd, syscall(SYS_pwrite64, fd, data, size, at));
}

int
fsync(int fd)
{
    return fails("file.sync", fd, "") ? -1 : 0;
}

int
fdatasync(int fd)
{
    return fsync(fd);
}

int
renameat(int dir, const char *name, int new_dir, const char *new_name)
{
    return fails("file.rename", new_dir, new_name) ||
                   sim_is_read_only(new_dir, new_name)
               ? -1
               : renameat2(dir, name, new_dir, new_name, 0);
}

int
unlinkat(int dir, const char *name, int flags)
{
    return fails("file.unlink", dir, name) || sim_is_read_only(dir, name)
               ? -1
               : (int) syscall(SYS_unlinkat, dir, name, flags);
}

/* gcov locks its files at exit, and so do the processes of other simulations.
 * If this one slept meanwhile, its clock would jump. */
static int
spin_for_lock(int fd, struct flock *lock)
{
    while (syscall(SYS_fcntl, fd, F_SETLK, lock) < 0) {
        if (errno != EAGAIN && errno != EACCES)
            return -1;
        (void) sched_yield();
    }
    return 0;
}

int
fcntl(int fd, int command, ...)
{
    va_list rest;
    void *argument;

    va_start(rest, command);
    argument = va_arg(rest, void *);
    va_end(rest);
    if (command == F_SETLKW)
        return spin_for_lock(fd, argument);
    return command == F_OFD_SETLK && fails("file.lock", fd, "")
               ? -1
               : (int) syscall(SYS_fcntl, fd, command, argument);
}

int
statfs(const char *path, struct statfs *ret)
{
    if (fails("file.statfs", AT_FDCWD, path) ||
        syscall(SYS_statfs, path, ret) < 0)
        return -1;
    if (is_shared(AT_FDCWD, path))
        ret->f_type = NFS_SUPER_MAGIC;
    return 0;
}

/* The C library's own would not pass through open(). */
FILE *
setmntent(const char *name, const char *mode)
{
    int fd = open(name, O_RDONLY | O_CLOEXEC);

    return fd >= 0 ? fdopen(fd, "r") : NULL;
}
