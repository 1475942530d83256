/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_STREAM_HEAD_H
#define QM_STREAM_HEAD_H

/*
 * The domain XML at the head of libvirt's stream, changed on its way into an
 * image: a guest is continued with what stands there.
 */
#include "stream.h"

/* @ret_xml: caller's, g_free(). */
typedef bool (*qm_head_edit)(void *opaque, const char *xml, char **ret_xml,
                             GError **error);

/* Reads the rest of the head, whose first part is @header, from @fd
 * (non-blocking).  @ret_head: all of it, with what @edit makes of the XML.
 * IO, TIMEOUT, CORRUPT; @edit's error. */
bool
qm__head_edit(int fd, const uint8_t *header, qm_head_edit edit, void *opaque,
              int64_t deadline, GByteArray **ret_head, GError **error);
/* Appends the magic number of the stream that follows, which is the same in
 * every save.  libvirt leaves it for QEMU to read. */
bool
qm__head_add_magic(int fd, GByteArray *head, int64_t deadline, GError **error);

#endif
