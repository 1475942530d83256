/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_IMAGE_OUTLET_H
#define QM_IMAGE_OUTLET_H

/*
 * Chunks on their way out of an image: threads check, decrypt and decompress
 * them side by side, and hand them on in their order.
 */
#include "image-parcel.h"

typedef struct qm_outlet qm_outlet;

typedef struct {
    uint8_t *buf; /* as it lies in the log: QM_CHUNK_MAX bytes, aligned */
    qm_chunk chunk;
    const qm_image_cipher *cipher; /* NULL: it is not encrypted */
    bool checked;                  /* its payload is whole */
    uint64_t position;             /* the caller's */
} qm_delivery;

/* @fd: non-blocking, to be closed only when all is handed on, or after free.
 * NULL: no thread can be started. */
qm_outlet *qm__outlet_new(int fd, unsigned threads);
void qm__outlet_free(qm_outlet *o); /* what was not handed on is dropped */

/* Readable: see qm__outlet_next(). */
int qm__outlet_fd(const qm_outlet *o);
/* One to be filled in and sent next; NULL: all are on their way. */
qm_delivery *qm__outlet_room(qm_outlet *o);
void qm__outlet_send(qm_outlet *o);
/* The next one that was handed on, valid until the next call; NULL: not yet.
 * CORRUPT; IO: the reader is gone. */
bool qm__outlet_next(qm_outlet *o, const qm_delivery **ret, GError **error);
/* Is everything handed on, and seen? */
bool qm__outlet_is_idle(const qm_outlet *o);

#endif
