/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Whole files and directories that may be on a shared file system.  Each call
 * sees other nodes' changes, and waits for half a minute at most.
 */
#ifndef QM_SHARE_FILES_H
#define QM_SHARE_FILES_H

#include <glib.h>
#include <sys/stat.h>

/* @ret->st_mode is 0 if it does not exist. */
bool qm__file_stat(const char *path, struct stat *ret, GError **error);
/* False only if it is certainly missing. */
bool qm__file_may_exist(const char *path);
/* The data is followed by a NUL.  INVALID: it has more than @most bytes. */
bool qm__file_read(const char *path, size_t most, GBytes **ret, GError **error);
/* For a file that a user names: it may be a pipe, and a server that already
 * hangs is not waited for.  @ret_length may be NULL. */
bool
qm__file_load(const char *path, char **ret, size_t *ret_length, GError **error);
/* Atomic, durable and private. */
bool qm__file_write(const char *path, const void *data, size_t length,
                    GError **error);
/* Makes a file durable that another program has written, with the owner and
 * mode of @like unless that is NULL.  It has no deadline, and instead asks
 * @keep_waiting twice a second. */
bool qm__file_flush(const char *path, const struct stat *like,
                    bool (*keep_waiting)(void *, GError **), void *opaque,
                    GError **error);
/* Durable. */
bool qm__file_rename(const char *from, const char *to, GError **error);
/* A file, or a directory with all that is in it.  It need not exist. */
bool qm__file_remove(const char *path, GError **error);

/* Private.  It may exist already. */
bool qm__dir_make(const char *path, GError **error);
/* Sorted. */
bool qm__dir_list(const char *path, GStrv *ret, GError **error);

#endif
