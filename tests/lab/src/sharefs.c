/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * sharefs DIRECTORY MOUNTPOINT: one node's mount of the lab's shared directory,
 * with its own kernel caches and the failure modes of a hard NFS mount.  There
 * is no server: the machine's kernel arbitrates locks between the nodes.
 */
#include "sharefs.h"

#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#define CACHE_SECONDS 1.0

typedef struct {
    gint64 number;    /* in DIRECTORY; the key in inodes */
    int fd;           /* O_PATH */
    char path[32];    /* of fd, in /proc */
    uint64_t lookups; /* the kernel's references */
} inode;

struct fuse_session *session;
static inode *root;
static GHashTable *inodes;
static GMutex inodes_lock;

static bool
has_fault(const char *name)
{
    return access(name, F_OK) == 0;
}

bool
is_full(void)
{
    return has_fault("full");
}

/* Every fatal signal shows as a pending SIGKILL in all threads. */
static bool
caller_is_killed(fuse_req_t req)
{
    g_autofree char *path =
        g_strdup_printf("/proc/%d/status", fuse_req_ctx(req)->pid);
    g_autofree char *status = NULL;
    const char *line;

    if (!g_file_get_contents(path, &status, NULL, NULL))
        return false;
    line = strstr(status, "SigPnd:");
    return line != NULL &&
           (strtoull(line + strlen("SigPnd:"), NULL, 16) >> (SIGKILL - 1) & 1);
}

bool
reach_server(fuse_req_t req)
{
    while (has_fault("hung") || has_fault("unplugged")) {
        if (fuse_req_interrupted(req) && !has_fault("unkillable") &&
            caller_is_killed(req)) {
            fuse_reply_err(req, EINTR);
            return false;
        }
        g_usleep(100000);
    }
    return true;
}

void
reply_result(fuse_req_t req, long result)
{
    fuse_reply_err(req, result < 0 ? errno : 0);
}

static inode *
inode_of(fuse_ino_t ino)
{
    return ino == FUSE_ROOT_ID ? root : (inode *) (uintptr_t) ino;
}

/* Takes FD. */
static inode *
inode_ref(int fd, gint64 number)
{
    g_autoptr(GMutexLocker) locked = g_mutex_locker_new(&inodes_lock);
    inode *node = g_hash_table_lookup(inodes, &number);

    if (node == NULL) {
        node = g_new(inode, 1);
        *node = (inode){.number = number, .fd = fd};
        snprintf(node->path, sizeof node->path, "/proc/self/fd/%d", fd);
        g_hash_table_add(inodes, node);
    } else {
        close(fd);
    }
    node->lookups++;
    return node;
}

static void
on_forget(fuse_req_t req, fuse_ino_t ino, uint64_t count)
{
    g_autoptr(GMutexLocker) locked = g_mutex_locker_new(&inodes_lock);
    inode *node = inode_of(ino);

    node->lookups -= count;
    if (node->lookups == 0) {
        close(node->fd);
        g_hash_table_remove(inodes, node);
    }
    fuse_reply_none(req);
}

/* Deleted by another node.  ESTALE makes the kernel look the path up again. */
static bool
is_stale(fuse_ino_t ino)
{
    struct stat st;

    if (fstat(inode_of(ino)->fd, &st) == 0 && st.st_nlink > 0)
        return false;
    errno = ESTALE;
    return true;
}

int
open_inode(fuse_ino_t ino, int flags)
{
    return is_stale(ino) ? -1 : open(inode_of(ino)->path, flags);
}

static void
reply_entry(fuse_req_t req, fuse_ino_t parent, const char *name)
{
    struct fuse_entry_param entry = {.attr_timeout = CACHE_SECONDS,
                                     .entry_timeout = CACHE_SECONDS};
    int fd = is_stale(parent)
                 ? -1
                 : openat(inode_of(parent)->fd, name, O_PATH | O_NOFOLLOW);

    if (fd < 0 || fstat(fd, &entry.attr) < 0) {
        reply_result(req, -1);
        return;
    }
    entry.ino = (uintptr_t) inode_ref(fd, entry.attr.st_ino);
    fuse_reply_entry(req, &entry);
}

static void
on_lookup(fuse_req_t req, fuse_ino_t parent, const char *name)
{
    if (reach_server(req))
        reply_entry(req, parent, name);
}

static void
on_getattr(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    struct stat st;

    if (!reach_server(req))
        return;
    if (fstat(inode_of(ino)->fd, &st) < 0)
        reply_result(req, -1);
    else
        fuse_reply_attr(req, &st, CACHE_SECONDS);
}

static void
on_setattr(fuse_req_t req, fuse_ino_t ino, struct stat *st, int set,
           struct fuse_file_info *fi)
{
    const char *path = inode_of(ino)->path;
    const struct timespec omit = {.tv_nsec = UTIME_OMIT};
    const struct timespec times[] = {
        set & FUSE_SET_ATTR_ATIME ? st->st_atim : omit,
        set & FUSE_SET_ATTR_MTIME ? st->st_mtim : omit};

    if (!reach_server(req))
        return;
    if ((set & FUSE_SET_ATTR_UID && chown(path, st->st_uid, -1) < 0) ||
        (set & FUSE_SET_ATTR_GID && chown(path, -1, st->st_gid) < 0) ||
        (set & FUSE_SET_ATTR_MODE && chmod(path, st->st_mode) < 0) ||
        (set & FUSE_SET_ATTR_SIZE && truncate(path, st->st_size) < 0) ||
        utimensat(AT_FDCWD, path, times, 0) < 0)
        reply_result(req, -1);
    else
        on_getattr(req, ino, fi);
}

static void
reply_created(fuse_req_t req, fuse_ino_t parent, const char *name, int result)
{
    const struct fuse_ctx *caller = fuse_req_ctx(req);

    if (result < 0 || fchownat(inode_of(parent)->fd, name, caller->uid,
                               caller->gid, AT_SYMLINK_NOFOLLOW) < 0)
        reply_result(req, -1);
    else
        reply_entry(req, parent, name);
}

/* Also serves O_CREAT.  If another node was faster, the kernel starts over. */
static void
on_mknod(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode,
         dev_t device)
{
    int result;

    if (!reach_server(req))
        return;
    result = mknodat(inode_of(parent)->fd, name, mode, device);
    if (result < 0 && errno == EEXIST)
        errno = ESTALE;
    reply_created(req, parent, name, result);
}

static void
on_mkdir(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode)
{
    if (!reach_server(req))
        return;
    if (is_full())
        fuse_reply_err(req, ENOSPC);
    else
        reply_created(req, parent, name,
                      mkdirat(inode_of(parent)->fd, name, mode));
}

static void
on_symlink(fuse_req_t req, const char *target, fuse_ino_t parent,
           const char *name)
{
    if (reach_server(req))
        reply_created(req, parent, name,
                      symlinkat(target, inode_of(parent)->fd, name));
}

static void
on_link(fuse_req_t req, fuse_ino_t ino, fuse_ino_t parent, const char *name)
{
    if (!reach_server(req))
        return;
    if (linkat(inode_of(ino)->fd, "", inode_of(parent)->fd, name,
               AT_EMPTY_PATH) < 0)
        reply_result(req, -1);
    else
        reply_entry(req, parent, name);
}

static void
on_readlink(fuse_req_t req, fuse_ino_t ino)
{
    char target[PATH_MAX] = "";

    if (!reach_server(req))
        return;
    if (readlinkat(inode_of(ino)->fd, "", target, sizeof target - 1) < 0)
        reply_result(req, -1);
    else
        fuse_reply_readlink(req, target);
}

static void
on_unlink(fuse_req_t req, fuse_ino_t parent, const char *name)
{
    if (reach_server(req))
        reply_result(req, unlinkat(inode_of(parent)->fd, name, 0));
}

static void
on_rmdir(fuse_req_t req, fuse_ino_t parent, const char *name)
{
    if (reach_server(req))
        reply_result(req, unlinkat(inode_of(parent)->fd, name, AT_REMOVEDIR));
}

static void
on_rename(fuse_req_t req, fuse_ino_t parent, const char *name,
          fuse_ino_t new_parent, const char *new_name, unsigned flags)
{
    if (flags != 0) /* NFS has none */
        fuse_reply_err(req, EINVAL);
    else if (reach_server(req))
        reply_result(req, renameat(inode_of(parent)->fd, name,
                                   inode_of(new_parent)->fd, new_name));
}

static void
on_readdir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset,
           struct fuse_file_info *fi)
{
    g_autofree char *buffer = g_malloc(size);
    const struct dirent *entry;
    size_t used = 0;
    DIR *dir;

    if (!reach_server(req))
        return;
    dir = opendir(inode_of(ino)->path);
    if (dir == NULL) {
        reply_result(req, -1);
        return;
    }
    seekdir(dir, offset);
    while ((entry = readdir(dir)) != NULL) {
        struct stat st = {.st_ino = entry->d_ino,
                          .st_mode = DTTOIF(entry->d_type)};
        size_t length = fuse_add_direntry(req, buffer + used, size - used,
                                          entry->d_name, &st, entry->d_off);

        if (length > size - used)
            break;
        used += length;
    }
    closedir(dir);
    fuse_reply_buf(req, buffer, used);
}

static void
on_statfs(fuse_req_t req, fuse_ino_t ino)
{
    struct statvfs st;

    if (!reach_server(req))
        return;
    if (fstatvfs(root->fd, &st) < 0) {
        reply_result(req, -1);
        return;
    }
    if (is_full())
        st.f_bfree = st.f_bavail = 0;
    fuse_reply_statfs(req, &st);
}

/* A process that waits for asynchronous direct I/O could not be killed. */
static void
on_init(void *data, struct fuse_conn_info *connection)
{
    connection->want &= ~FUSE_CAP_ASYNC_DIO;
    connection->max_background = 256;
}

/* Deleting the file acknowledges the request. */
static void *
watch_lease(void *data)
{
    for (;; g_usleep(200000)) {
        if (has_fault("expire")) {
            expire_lease();
            unlink("expire");
        }
    }
    return NULL;
}

static struct fuse_lowlevel_ops operations = {
    .init = on_init,
    .lookup = on_lookup,
    .forget = on_forget,
    .getattr = on_getattr,
    .setattr = on_setattr,
    .mknod = on_mknod,
    .mkdir = on_mkdir,
    .symlink = on_symlink,
    .link = on_link,
    .readlink = on_readlink,
    .unlink = on_unlink,
    .rmdir = on_rmdir,
    .rename = on_rename,
    .readdir = on_readdir,
    .statfs = on_statfs,
};

int
main(int argc, char **argv)
{
    /* libvirt recognizes shared FUSE file systems by their subtype. */
    char *options[] = {argv[0], "-odev,allow_other,default_permissions",
                       "-ofsname=sw:/share,subtype=glusterfs"};
    struct fuse_args args = FUSE_ARGS_INIT(G_N_ELEMENTS(options), options);
    struct fuse_loop_config *loop = fuse_loop_cfg_create();
    int fd = argc == 3 ? open(argv[1], O_PATH | O_DIRECTORY) : -1;
    struct rlimit files;

    if (fd < 0) {
        fputs("usage: sharefs DIRECTORY MOUNTPOINT\n", stderr);
        return 2;
    }
    umask(0);
    getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = files.rlim_max;
    setrlimit(RLIMIT_NOFILE, &files);
    inodes = g_hash_table_new_full(g_int64_hash, g_int64_equal, g_free, NULL);
    root = inode_ref(fd, 0);
    add_file_operations(&operations);
    session = fuse_session_new(&args, &operations, sizeof operations, NULL);
    if (session == NULL || fuse_session_mount(session, argv[2]) != 0 ||
        daemon(1, 0) < 0)
        return 1;
    g_thread_unref(g_thread_new("lease", watch_lease, NULL));
    fuse_loop_cfg_set_max_threads(loop, 1000); /* one per blocked call */
    return fuse_session_loop_mt(session, loop) != 0;
}
