/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_IMAGE_PARCEL_H
#define QM_IMAGE_PARCEL_H

/*
 * A chunk in memory: on its way into the log, made out of a piece of the
 * stream, and on its way out of it.  Nothing here is shared: any thread may do
 * it, each with chunks of its own.
 */
#include <sys/uio.h>
#include "image-crypt.h"
#include "image-pages.h"

typedef struct qm_parcel qm_parcel;
struct qm_parcel {
    uint8_t *block;    /* header block, then payload as stored */
    uint8_t *raw;      /* payload that is to be compressed; NULL: never yet */
    uint32_t room;     /* bytes of payload */
    uint32_t filled;   /* of them, before compression */
    qm_codec compress; /* not NONE: payload is in raw, not in block */
    int level;         /* of zstd */
    qm_chunk chunk;    /* image id, sequence, flags …: the caller's */
    uint32_t span;     /* bytes of block, when it is packed */
    int64_t took;      /* µs to compress it */
    /* the intake's */
    bool ready;
    qm_parcel *next;
    /* the writer's, while it is in flight */
    void *writer;
    uint64_t offset; /* bytes in the log */
    struct iovec iov;
};

/* @room: a multiple of blocks. */
qm_parcel *qm__parcel_new(uint32_t room);
void qm__parcel_free(qm_parcel *p);

/* Where its payload is to be filled in: room bytes. */
uint8_t *qm__parcel_payload(qm_parcel *p);
/* Compresses, encrypts (@cipher NULL: not) and adds checksums; all of the
 * chunk is final then, but for the digest. */
bool qm__parcel_pack(qm_parcel *p, qm_image_cipher *cipher, GError **error);
/* Writes the header. */
void qm__parcel_label(qm_parcel *p, const uint8_t *vm_uuid);

/* --- the way back --- */

/* Room for one chunk. */
typedef struct {
    uint8_t *plain; /* after decryption */
    qm_pages raw;
} qm_unpack_room;

/* Sets CORRUPT; returns false. */
bool qm__chunk_damaged(uint64_t image_id, uint64_t sequence, const char *what,
                       GError **error);
void qm__unpack_room_clear(qm_unpack_room *room);
/* Is the payload all there, and as it was written? */
bool qm__chunk_is_whole(const qm_chunk *c, const uint8_t *payload);
/* @ret_raw: c->raw_length bytes, for qm__pages_write().  CORRUPT. */
bool qm__chunk_unpack(const qm_chunk *c, const qm_image_cipher *cipher,
                      const uint8_t *payload, qm_unpack_room *room,
                      const uint8_t **ret_raw, GError **error);

#endif
