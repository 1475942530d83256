/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SOURCE_FILE_H
#define QM_SOURCE_FILE_H

/*
 * A file or block device of the source host: read directly or, with --from,
 * through that host's libvirt.
 */
#include "send.h"

typedef struct {
    char *identity;     /* equal for all names of the same file or device */
    uint64_t size;      /* bytes */
    uint64_t allocated; /* bytes that are not in holes */
    uint8_t *data;      /* the bytes that were requested */
    size_t length;      /* fewer at the end of the file */
} send_file;

/* @length 0: only the identity is needed.
 * NOT_FOUND: there is no such file or block device.
 * UNSUPPORTED: a device of another host that is in no storage pool.  IO.
 * @file needs send_file_clear(), also after a failure. */
bool send_file_read(const send_job *job, const char *path, uint64_t offset,
                    size_t length, send_file *file, GError **error);
void send_file_clear(send_file *file);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(send_file, send_file_clear)

#endif
