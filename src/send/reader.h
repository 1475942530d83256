/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_READER_H
#define QM_READER_H

/*
 * What is to be copied, as runs of data and holes: a file as it is; an image as
 * its guest sees it, with all files that it lies on; a volume of another host.
 */
#include "virt-host.h"

#define SEND_PIECE                                                             \
    ((size_t) 240 * 1024) /* what libvirt takes in one message                 \
                           */

typedef struct send_reader send_reader;

/* @flat: as a guest sees the image, whose format is @format.  REFUSED: it
 * cannot be read so.  IO. */
bool send_reader_file(const char *path, bool flat, const char *format,
                      send_reader **ret, GError **error);
/* Only forwards.  @size: its bytes. */
bool send_reader_volume(const send_host *host, virStorageVolPtr volume,
                        uint64_t size, send_reader **ret, GError **error);
void send_reader_close(send_reader *r);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(send_reader, send_reader_close)

/* The qcow2 header that is read names @path as its backing file. */
void send_reader_rebase(send_reader *r, const char *path);
/* Everything after the first @length bytes reads as a hole. */
void send_reader_limit(send_reader *r, uint64_t length);

uint64_t send_reader_size(const send_reader *r);
/* What begins at @at, below the size: @ret_length bytes of a hole (@ret_hole),
 * or data in @buf, SEND_PIECE at most. */
bool send_reader_next(send_reader *r, uint64_t at, char *buf,
                      uint64_t *ret_length, bool *ret_hole, GError **error);

#endif
