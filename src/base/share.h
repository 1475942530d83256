/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SHARE_H
#define QM_SHARE_H

/*
 * I/O with deadlines on paths that may be on a shared file system.
 *
 * The calls behave like the system calls of the same name, but fail with
 * ETIMEDOUT instead of hanging.  Such a call may still take effect.  Later
 * calls of its session, including the close of a locked file, never overtake
 * it.  Descriptors are valid only in their session.  Thread-safe.
 */
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <quickmig/error.h>
#include "io-helper.h"
#include "mounts.h"

/* Instead of a deadline: each call waits for a few seconds, and not at all for
 * a server that is already known to hang.  The same applies after a deadline.
 */
#define QM_SHARE_BRIEFLY INT64_C(-1)

typedef struct qm_share qm_share;

/* A session for the mount of @path.  On a local one, calls are made directly
 * and have no deadline. */
qm_share *qm__share_new(const char *path, int64_t deadline);
/* With deadlines on any storage: a local path may lead to a SAN. */
qm_share *qm__share_new_for_disk(const char *path, int64_t deadline);
/* For a process that may block but not fork: all its calls are made directly.
 */
void qm__share_forgo_helpers(void);
/* Has qm__patience_ends_if() ended this thread's last wait?  Then it should not
 * retry. */
bool qm__share_gave_up(void);
/* Close its descriptors first.  Keeps errno. */
void qm__share_free(qm_share *s);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_share, qm__share_free)
void qm__share_set_deadline(qm_share *s, int64_t deadline);
/* NULL: it is local. */
const qm_mount *qm__share_mount(const qm_share *s);

/* Any system call.  @in is copied to its data, and on success @out from it;
 * both have call->length bytes.  One may be NULL; otherwise they are equal. */
int64_t
qm__share_call(qm_share *s, const qm_io_call *call, const void *in, void *out);
int qm__share_openat(qm_share *s, int dir, const char *name, int flags,
                     mode_t mode);
int qm__share_close(qm_share *s, int fd);
/* False, with the error for errno: "WHAT NAME: REASON".  For a server that
 * hangs or is unreachable it is TIMEOUT, and names the mount and the server. */
bool qm__share_failed(const qm_share *s, const char *what, const char *name,
                      GError **error);
/* That message; the caller frees. */
char *qm__mount_outage_text(const qm_mount *mount);
/* A mount that has kept this process waiting; NULL: none.  Caller unrefs. */
qm_mount *qm__share_past_outage(void);

/* share-calls.c */
ssize_t
qm__share_pread(qm_share *s, int fd, void *buf, size_t length, off_t offset);
ssize_t qm__share_pwrite(qm_share *s, int fd, const void *buf, size_t length,
                         off_t offset);
off_t qm__share_seek_data(qm_share *s, int fd, off_t offset);
int qm__share_fsync(qm_share *s, int fd);
int qm__share_fdatasync(qm_share *s, int fd);
int qm__share_ftruncate(qm_share *s, int fd, off_t length);
int qm__share_lock(qm_share *s, int fd, int command, struct flock *lock);
int qm__share_fstatfs(qm_share *s, int fd, struct statfs *ret);
int qm__share_statfs(qm_share *s, const char *path, struct statfs *ret);
int qm__share_fstatat(qm_share *s, int dir, const char *name, struct stat *ret,
                      int flags);
int qm__share_renameat(qm_share *s, int dir, const char *from, const char *to);
int qm__share_unlinkat(qm_share *s, int dir, const char *name, int flags);
int qm__share_mkdir(qm_share *s, const char *path, mode_t mode);
ssize_t qm__share_lgetxattr(qm_share *s, const char *path, const char *name,
                            void *value, size_t size);
int qm__share_lsetxattr(qm_share *s, const char *path, const char *name,
                        const void *value, size_t size);
/* These follow links, including /proc/self/fd/N of the session. */
ssize_t qm__share_getxattr(qm_share *s, const char *path, const char *name,
                           void *value, size_t size);
int qm__share_setxattr(qm_share *s, const char *path, const char *name,
                       const void *value, size_t size);
int qm__share_chown(qm_share *s, const char *path, uid_t uid, gid_t gid);
/* A directory's entries without "." and "..".  NULL: see errno. */
GStrv qm__share_list(qm_share *s, int dir, const char *name);

/* Single calls that wait briefly.  ETIMEDOUT does not mean "missing". */
int qm__path_stat(const char *path, struct stat *ret);
int qm__path_lstat(const char *path, struct stat *ret);
int qm__path_statfs(const char *path, struct statfs *ret);
/* Bytes, as df shows them.  UINT64_MAX: the file system reports no size. */
uint64_t qm__space_available(const struct statfs *fs);
int qm__path_access(const char *path, int mode);
int qm__path_unlink(const char *path);
/* Opens and closes it; O_CREAT gives it mode 0600. */
int qm__path_try_open(const char *path, int flags);
/* Its first bytes. */
ssize_t qm__path_read(const char *path, void *buf, size_t length);
/* realpath(); the caller frees. */
char *qm__path_resolve(const char *path);
/* The same for a file that may not exist yet; its directory must. */
char *qm__path_resolve_new(const char *path);
/* One request to the server of @path, if it has one.  Fails only with TIMEOUT.
 */
bool qm__path_responds(const char *path, GError **error);

#endif
