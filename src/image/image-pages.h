/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_IMAGE_PAGES_H
#define QM_IMAGE_PAGES_H

/*
 * Memory that goes into a pipe without being copied.  The pipe refers to its
 * pages, and nobody knows until when: a reader may splice them further.  So no
 * byte is written twice; used pages are replaced by new ones.
 */
#include <stdint.h>
#include <sys/types.h>

/* Zeroed. */
typedef struct {
    uint8_t *mapping;
    size_t used; /* bytes */
} qm_pages;

/* Room for @length bytes, at most a chunk.  It is valid until the next call. */
uint8_t *qm__pages_take(qm_pages *p, uint32_t length);
void qm__pages_clear(qm_pages *p);
/* write() for bytes in such room.  @fd need not be a pipe. */
ssize_t qm__pages_write(int fd, const uint8_t *data, size_t length);

#endif
