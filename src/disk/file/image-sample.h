/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DISK_IMAGE_SAMPLE_H
#define QM_DISK_IMAGE_SAMPLE_H

/*
 * The data that a raw or qcow2 file holds itself, without its backing chain.
 * The file may be anybody's, and in use.
 */
#include "base/share.h"
#include "disk/image-header.h"

typedef struct {
    char *path;
    qm_share *share;
    int fd;
    struct stat st;
    qm_qcow2_header header; /* all zero: it is raw */
    uint64_t capacity;      /* bytes that a guest sees */
} qm_image_file;

/* @raw: the guest has written its first bytes.  NULL: it is no regular file, or
 * see errno. */
qm_image_file *
qm__image_file_open(const char *path, bool raw, int64_t deadline);
void qm__image_file_close(void *file);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_image_file, qm__image_file_close)

/* Has nothing ever been written to this qcow2 image? */
bool qm__image_file_is_empty(const qm_image_file *file);
/* Does @copy have nearly all data of @original, at the same offsets?  Compares
 * a sample.  False if either is encrypted. */
bool qm__image_file_is_copy(const qm_image_file *copy,
                            const qm_image_file *original);
/* Does a QEMU have it open? */
bool qm__image_file_is_locked(const qm_image_file *file);

#endif
