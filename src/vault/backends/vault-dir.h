/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VAULT_DIR_H
#define QM_VAULT_DIR_H

/*
 * The files of a directory vault, for vault-dir*.c.
 */
#include <sys/types.h>
#include "vault/vault-backend.h"
#include "base/share.h"

typedef struct {
    char *path;
    qm_share *io; /* owns this and all other descriptors */
    int fd;
    bool remote; /* other hosts may change it, and calls may block */
    bool nfs;
} qm_dir;

/* vault-dir-file.c */
bool qm__dir_open(const char *path, qm_dir *ret, GError **error);
void qm__dir_close(qm_dir *dir);
/* openat(), with O_DIRECT only where the file system accepts it. */
int qm__dir_open_file(const qm_dir *dir, const char *name, int flags);
/* What is past the file's end reads as zeros. */
bool qm__dir_read_at(const qm_dir *dir, int fd, const char *name, off_t offset,
                     void *buf, size_t length, GError **error);
/* Opens it for that; one that is missing is empty.  @revalidate: another host
 * may have replaced it. */
bool qm__dir_read_file(const qm_dir *dir, const char *name, bool revalidate,
                       off_t offset, void *buf, size_t length, GError **error);
bool qm__dir_write_at(qm_share *io, int fd, const char *name, off_t offset,
                      const void *buf, size_t length, GError **error);

/* vault-dir-image.c */
bool qm__dir_image_open(const qm_dir *dir, uint64_t image_id, bool for_writing,
                        qm_store **ret, GError **error);
/* Does not wait for pending requests; their callbacks are never called. */
void qm__dir_image_close(qm_store *store);
/* Ignores errors. */
void qm__dir_image_trim(const qm_dir *dir, uint64_t image_id);

#endif
