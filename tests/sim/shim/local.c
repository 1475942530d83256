/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Write protection of a node's own files.  The kernel refuses to remount a file
 * system read-only while a file is open for writing, so it is done here.  Like
 * files.c, this neither allocates nor locks.
 */
#undef _FORTIFY_SOURCE /* its inline functions cannot be replaced */
#include "config.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>
#include "local.h"
#include "page.h"
#include "wire.h"

static const char *const mount_points[] = {"/run/node/run", "/run/node/lib"};

static const sim_node *
this_node(void)
{
    const char *id = getenv("SIM_NODE_ID");

    return &sim_get_page()->nodes[id != NULL ? strtol(id, NULL, 10) : 0];
}

bool
sim_is_local(dev_t device)
{
    return (int64_t) device == sim_get_page()->local_device ||
           (int64_t) device == this_node()->devices[0] ||
           (int64_t) device == this_node()->devices[1];
}

bool
sim_is_read_only(int fd, const char *name)
{
    const sim_node *node = this_node();
    struct stat st;

    for (int i = 0; i < 2; i++) {
        if (!node->read_only[i])
            continue;
        if (name[0] == '/'
                ? strncmp(name, mount_points[i], strlen(mount_points[i])) == 0
                : fstat(fd, &st) == 0 && !S_ISFIFO(st.st_mode) &&
                      (int64_t) st.st_dev == node->devices[i]) {
            errno = EROFS;
            return true;
        }
    }
    return false;
}

bool
sim_refuses_open(int dir, const char *name, int flags)
{
    struct stat st;

    if (this_node()->log_error == EROFS && strcmp(name, SIM_DIR "/log") == 0) {
        errno = EROFS;
        return true;
    }
    if (!sim_is_read_only(dir, name))
        return false;
    if (fstatat(dir, name, &st, 0) == 0)
        return (flags & O_ACCMODE) != O_RDONLY && !S_ISFIFO(st.st_mode);
    return (flags & O_CREAT) && sim_is_read_only(dir, name);
}

bool
sim_log_fails(int fd)
{
    struct stat st, log;

    if (this_node()->log_error == 0 || fstat(fd, &st) < 0 ||
        stat(SIM_DIR "/log", &log) < 0 || st.st_dev != log.st_dev ||
        st.st_ino != log.st_ino)
        return false;
    errno = (int) this_node()->log_error;
    return true;
}

/* EEXIST comes before EROFS. */
static bool
cannot_create(int dir, const char *name)
{
    return sim_is_read_only(dir, name) && faccessat(dir, name, F_OK, 0) != 0 &&
           sim_is_read_only(dir, name);
}

int
mkdirat(int dir, const char *name, mode_t mode)
{
    return cannot_create(dir, name)
               ? -1
               : (int) syscall(SYS_mkdirat, dir, name, mode);
}

int
mkdir(const char *path, mode_t mode)
{
    return mkdirat(AT_FDCWD, path, mode);
}

int
mkfifo(const char *path, mode_t mode)
{
    return cannot_create(AT_FDCWD, path) ? -1 : mkfifoat(AT_FDCWD, path, mode);
}

int
link(const char *from, const char *path)
{
    return cannot_create(AT_FDCWD, path)
               ? -1
               : linkat(AT_FDCWD, from, AT_FDCWD, path, 0);
}

int
symlink(const char *target, const char *path)
{
    return cannot_create(AT_FDCWD, path) ? -1
                                         : symlinkat(target, AT_FDCWD, path);
}

int
bind(int fd, __CONST_SOCKADDR_ARG to, socklen_t size)
{
    const struct sockaddr_un *address = to.__sockaddr_un__;

    return address->sun_family == AF_UNIX &&
                   cannot_create(AT_FDCWD, address->sun_path)
               ? -1
               : (int) syscall(SYS_bind, fd, address, size);
}

int
unlink(const char *path)
{
    return sim_is_read_only(AT_FDCWD, path)
               ? -1
               : (int) syscall(SYS_unlinkat, AT_FDCWD, path, 0);
}

int
rename(const char *from, const char *path)
{
    return sim_is_read_only(AT_FDCWD, path)
               ? -1
               : renameat2(AT_FDCWD, from, AT_FDCWD, path, 0);
}

int
fchmod(int fd, mode_t mode)
{
    return sim_is_read_only(fd, "") ? -1 : (int) syscall(SYS_fchmod, fd, mode);
}

int
ftruncate(int fd, off_t size)
{
    return sim_is_read_only(fd, "") ? -1
                                    : (int) syscall(SYS_ftruncate, fd, size);
}
