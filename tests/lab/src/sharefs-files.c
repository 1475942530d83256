/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Open files and locks of sharefs.  Each open file has its own descriptor in
 * the shared directory, which holds its locks: they end with the node.
 */
#include "sharefs.h"

#include <errno.h>
#include <sys/file.h>
#include <unistd.h>

typedef struct {
    int fd;
    struct fuse_ctx opener;
    bool locked; /* has taken a lock */
    bool lost;   /* and the lease has expired since */
} handle;

static GList *handles;
/* Held for reading during I/O, so that none outlasts the locks. */
static GRWLock lease;

static handle *
handle_of(const struct fuse_file_info *fi)
{
    return (handle *) (uintptr_t) fi->fh;
}

void
expire_lease(void)
{
    g_rw_lock_writer_lock(&lease);
    for (GList *l = handles; l != NULL; l = l->next) {
        handle *h = l->data;

        h->lost = h->locked;
        fcntl(h->fd, F_OFD_SETLK, &(struct flock){.l_type = F_UNLCK});
        flock(h->fd, LOCK_UN);
    }
    g_rw_lock_writer_unlock(&lease);
}

static void
on_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    handle *h;
    int fd;

    if (!reach_server(req))
        return;
    fd = open_inode(ino, fi->flags & (O_ACCMODE | O_TRUNC | O_APPEND));
    if (fd < 0) {
        reply_result(req, -1);
        return;
    }
    h = g_new(handle, 1);
    *h = (handle){.fd = fd, .opener = *fuse_req_ctx(req)};
    g_rw_lock_writer_lock(&lease);
    handles = g_list_prepend(handles, h);
    g_rw_lock_writer_unlock(&lease);
    fi->fh = (uintptr_t) h;
    /* Close-to-open consistency: drop the cached attributes. */
    fuse_lowlevel_notify_inval_inode(session, ino, -1, 0);
    fuse_reply_open(req, fi);
}

static void
on_release(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi)
{
    handle *h = handle_of(fi);

    if (!reach_server(req))
        return;
    g_rw_lock_writer_lock(&lease);
    handles = g_list_remove(handles, h);
    g_rw_lock_writer_unlock(&lease);
    close(h->fd);
    g_free(h);
    fuse_reply_err(req, 0);
}

/* An NFS server checks permissions on every request, not only on open. */
static bool
is_permitted(const handle *h, mode_t access)
{
    struct stat st;

    if (h->opener.uid == 0 || fstat(h->fd, &st) < 0 ||
        st.st_uid == h->opener.uid)
        return true;
    return (st.st_mode >> (st.st_gid == h->opener.gid ? 3 : 0) & access) ==
           access;
}

/* NULL: REQ has been answered with an error. */
static GRWLockReaderLocker *
begin_io(fuse_req_t req, const handle *h, mode_t access)
{
    g_autoptr(GRWLockReaderLocker) io = NULL;

    if (!reach_server(req))
        return NULL;
    io = g_rw_lock_reader_locker_new(&lease);
    if (!h->lost && is_permitted(h, access))
        return g_steal_pointer(&io);
    fuse_reply_err(req, h->lost ? EIO : EACCES);
    return NULL;
}

static void
on_read(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset,
        struct fuse_file_info *fi)
{
    g_autoptr(GRWLockReaderLocker) io = begin_io(req, handle_of(fi), S_IROTH);
    g_autofree char *buffer = g_malloc(size);
    ssize_t n;

    if (io == NULL)
        return;
    n = pread(handle_of(fi)->fd, buffer, size, offset);
    if (n < 0)
        reply_result(req, n);
    else
        fuse_reply_buf(req, buffer, n);
}

/* A full file system still overwrites allocated blocks. */
static bool
has_space(int fd, off_t offset, off_t size)
{
    struct stat st;

    if (!is_full() || lseek(fd, offset, SEEK_HOLE) >= offset + size ||
        (fstat(fd, &st) == 0 &&
         st.st_blocks * 512 >= MAX(st.st_size, offset + size)))
        return true;
    errno = ENOSPC;
    return false;
}

static void
on_write(fuse_req_t req, fuse_ino_t ino, const char *data, size_t size,
         off_t offset, struct fuse_file_info *fi)
{
    g_autoptr(GRWLockReaderLocker) io = begin_io(req, handle_of(fi), S_IWOTH);
    ssize_t n = -1;

    if (io == NULL)
        return;
    if (has_space(handle_of(fi)->fd, offset, size))
        n = pwrite(handle_of(fi)->fd, data, size, offset);
    if (n < 0)
        reply_result(req, n);
    else
        fuse_reply_write(req, n);
}

static void
on_fallocate(fuse_req_t req, fuse_ino_t ino, int mode, off_t offset, off_t size,
             struct fuse_file_info *fi)
{
    g_autoptr(GRWLockReaderLocker) io = begin_io(req, handle_of(fi), S_IWOTH);
    int fd = handle_of(fi)->fd;

    if (io == NULL)
        return;
    if (mode & FALLOC_FL_PUNCH_HOLE || has_space(fd, offset, size))
        reply_result(req, fallocate(fd, mode, offset, size));
    else
        reply_result(req, -1);
}

/* The machine's page cache outlives every node, so there is nothing to sync. */
static void
on_fsync(fuse_req_t req, fuse_ino_t ino, int data_only,
         struct fuse_file_info *fi)
{
    g_autoptr(GRWLockReaderLocker) io = begin_io(req, handle_of(fi), 0);

    if (io != NULL)
        fuse_reply_err(req, 0);
}

static void
on_lseek(fuse_req_t req, fuse_ino_t ino, off_t offset, int whence,
         struct fuse_file_info *fi)
{
    g_autoptr(GRWLockReaderLocker) io = begin_io(req, handle_of(fi), 0);

    if (io == NULL)
        return;
    offset = lseek(handle_of(fi)->fd, offset, whence);
    if (offset < 0)
        reply_result(req, -1);
    else
        fuse_reply_lseek(req, offset);
}

static void
on_getlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi,
         struct flock *range)
{
    if (!reach_server(req))
        return;
    range->l_pid = 0;
    if (fcntl(handle_of(fi)->fd, F_OFD_GETLK, range) < 0)
        reply_result(req, -1);
    else
        fuse_reply_lock(req, range);
}

/* A byte RANGE, or without one a flock() OPERATION.  Returns an errno. */
static int
try_lock(handle *h, const struct flock *range, int operation)
{
    g_autoptr(GRWLockReaderLocker) io = g_rw_lock_reader_locker_new(&lease);

    if ((range != NULL ? fcntl(h->fd, F_OFD_SETLK, range)
                       : flock(h->fd, operation | LOCK_NB)) < 0)
        return errno;
    if (range != NULL ? range->l_type != F_UNLCK : !(operation & LOCK_UN))
        h->locked = true;
    else if (range == NULL || (range->l_start == 0 && range->l_len == 0))
        h->locked = h->lost = false;
    return 0;
}

/* Tries at least twice: close() returns before FUSE has released the file. */
static void
set_lock(fuse_req_t req, fuse_ino_t ino, handle *h, const struct flock *range,
         int operation)
{
    for (bool first = true; reach_server(req); first = false) {
        int error = try_lock(h, range, operation);

        if (error == EAGAIN && !(operation & LOCK_NB) &&
            fuse_req_interrupted(req))
            error = EINTR;
        if (error == 0) /* as on NFS, a lock revalidates the caches */
            fuse_lowlevel_notify_inval_inode(session, ino, 0, 0);
        if (error != EAGAIN || (operation & LOCK_NB && !first)) {
            fuse_reply_err(req, error);
            return;
        }
        g_usleep(5000);
    }
}

static void
on_setlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi,
         struct flock *range, int wait)
{
    range->l_pid = 0;
    set_lock(req, ino, handle_of(fi), range, wait ? 0 : LOCK_NB);
}

static void
on_flock(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi,
         int operation)
{
    set_lock(req, ino, handle_of(fi), NULL, operation);
}

void
add_file_operations(struct fuse_lowlevel_ops *ops)
{
    ops->open = on_open;
    ops->release = on_release;
    ops->read = on_read;
    ops->write = on_write;
    ops->fallocate = on_fallocate;
    ops->fsync = on_fsync;
    ops->lseek = on_lseek;
    ops->getlk = on_getlk;
    ops->setlk = on_setlk;
    ops->flock = on_flock;
}
