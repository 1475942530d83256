/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_IMAGE_H
#define QM_IMAGE_H

/*
 * The image: a self-describing log of chunks, readable on another host while
 * it is being written.  Chunk = header block + payload padded to it, together
 * at most QM_CHUNK_MAX.  The last chunk carries LAST, the total length and a
 * digest over all chunks; it is written only after everything before it is
 * durable and libvirt has returned success.
 */
#include <quickmig/record.h>
#include <quickmig/error.h>
#include "config/codec.h"
#include "image-ring.h"
#include "vault/store.h"

#define QM_CHUNK_MAX     (1024 * 1024) /* bytes, header included */
#define QM_CHUNK_HEADER  4096          /* bytes */
#define QM_CHUNK_PAYLOAD (QM_CHUNK_MAX - QM_CHUNK_HEADER)

#define QM_DIGEST_LEN 32 /* bytes: SHA-256 */
#define QM_CHUNK_LAST 1u /* flag */
#define QM_END_OPEN   1  /* an end that is not known yet */

/* In place of the bytes of a LUN's image area that may be unencrypted. */
#define QM_EXPOSED_UNKNOWN 0
#define QM_EXPOSED_NOTHING 1

/* Part of the format. */
typedef enum {
    QM_CIPHER_NONE = 0,
    QM_CIPHER_AES_256_GCM = 1, /* with a key that is made of image_secret */
    QM_CIPHER_RING = 2,        /* the same, with the key in the image's ring */
} qm_cipher;

#define QM_SALT_LEN      16 /* bytes */
#define QM_KEY_CHECK_LEN 16
#define QM_TAG_LEN       16

typedef struct {
    uint64_t image_id;
    uint64_t sequence;      /* 0, 1, 2 … */
    uint32_t raw_length;    /* bytes after decoding; at most CHUNK_PAYLOAD */
    uint32_t stored_length; /* bytes of payload in the log; likewise */
    uint32_t payload_crc;   /* CRC32C of the stored payload */
    qm_codec codec;
    uint32_t flags;
    uint64_t total_length;               /* LAST: raw bytes of all chunks */
    uint8_t digest[QM_DIGEST_LEN];       /* LAST: see qm__digest_add() */
    qm_cipher cipher;                    /* NONE: what follows is zero */
    uint8_t salt[QM_SALT_LEN];           /* of the save */
    uint8_t key_check[QM_KEY_CHECK_LEN]; /* tells a wrong secret */
    uint8_t tag[QM_TAG_LEN];             /* of header and payload */
    /* The first chunk's: where in the log the last one lies, bytes; 0: it does
     * not say, as those of the first release. */
    uint64_t end;
} qm_chunk;

/* A buffer that is aligned for direct I/O; never NULL.  Free with free(). */
uint8_t *qm__chunk_alloc(size_t size);
/* Encodes the header into @block (QM_CHUNK_HEADER bytes). */
void
qm__chunk_out(const qm_chunk *chunk, const uint8_t *vm_uuid, uint8_t *block);
/* Changes the end in a header that was encoded. */
void qm__chunk_set_end(uint8_t *block, uint64_t end);
/* Completes the first header of an encrypted image, which was encoded. */
void qm__chunk_set_first(uint8_t *block, const qm_ring *ring, uint64_t exposed);
/* Of a header that qm__chunk_in() has accepted. */
void qm__chunk_get_ring(const uint8_t *block, qm_ring *ret);
uint64_t qm__chunk_get_exposed(const uint8_t *block);
/* Checks and decodes a header.  CORRUPT, MISMATCH (another VM), FORMAT. */
bool qm__chunk_in(const uint8_t *block, const uint8_t *vm_uuid,
                  qm_chunk *ret_chunk, GError **error);
/* Bytes the chunk takes in the log: header and padded payload. */
uint32_t qm__chunk_span(const qm_chunk *chunk);
/* The digest runs over lengths and CRC of every chunk in order, so that no
 * chunk of another save can stand in for one of this. */
void qm__digest_add(GChecksum *digest, const qm_chunk *chunk);
void qm__digest_get(GChecksum *digest, uint8_t *ret_digest);

/* --- writing --- */

typedef struct qm_image_writer qm_image_writer;

qm_image_writer *qm__image_writer_new(qm_store *store, const uint8_t *vm_uuid,
                                      uint64_t image_id, qm_codec codec);
/* Waits for what is in flight (its buffers are in use). */
void qm__image_writer_free(qm_image_writer *w);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_image_writer, qm__image_writer_free)

struct qm_image_key; /* image-crypt.h */
/* Before the first byte: encrypts all of it.  NULL: not. */
bool qm__image_writer_encrypt(qm_image_writer *w,
                              const struct qm_image_key *key, GError **error);

/* Before the first byte: what qm__image_scrub() has left. */
void qm__image_writer_exposed(qm_image_writer *w, uint64_t exposed);

/* Before the stream: so many threads take it, compress and encrypt, and leave
 * the storage to the caller's; 0 (default): all is done by the caller's. */
void qm__image_writer_threads(qm_image_writer *w, unsigned threads);

/* Asked now and then by long transfers: false + error ends them. */
typedef bool (*qm_keep_going)(void *opaque, GError **error);

/* Writes @prefix, then what comes from @fd (non-blocking) until its end, into
 * the log.  NO_SPACE when the area is full; LOST, IO, TIMEOUT; @keep_going's
 * error.  After a failure the writer takes nothing more. */
bool
qm__image_write_from(qm_image_writer *w, int fd, const void *prefix,
                     size_t prefix_length, int64_t deadline,
                     qm_keep_going keep_going, void *opaque, GError **error);
/* Makes what is there durable again and again on the way, beside the copy where
 * the store can do that, so that no more than about so many @bytes (64 MiB by
 * default) are not.  Or else hundreds of GiB would have to be at the end, in
 * one call that nobody can cut short. */
void qm__image_writer_flush_every(qm_image_writer *w, uint64_t bytes);
/* While @eager, a chunk is written as soon as the stream stalls, even if it is
 * not full. */
void qm__image_writer_eager(qm_image_writer *w, bool eager);
/* Has at most so many @chunks in memory, and so leaves the link to other
 * copies; 0 (default): as many as fill it. */
void qm__image_writer_window(qm_image_writer *w, unsigned chunks);
/* How far the log may reach for now, bytes; asked before more is taken from
 * the stream, and again when @wake_fd (-1: none) is readable.  @ret_storage
 * (true): to wait for it is to wait for the storage, as who follows does. */
typedef uint64_t (*qm_image_bound)(void *opaque, bool *ret_storage);
void qm__image_writer_bound(qm_image_writer *w, qm_image_bound bound,
                            int wake_fd, void *opaque);
/* Waits for what is in flight, flushes, writes LAST, flushes.  Once. */
bool qm__image_write_last(qm_image_writer *w, int64_t deadline, GError **error);
uint64_t qm__image_written(const qm_image_writer *w); /* bytes of the log */
/* The same, without what is in flight: so far a follower may read. */
uint64_t qm__image_landed(const qm_image_writer *w);
/* Bytes of the stream, before compression. */
uint64_t qm__image_raw_bytes(const qm_image_writer *w);
/* Was the storage its limit, when it last had no window? */
bool qm__image_fills_link(const qm_image_writer *w);

/* --- reading --- */

typedef struct qm_image_reader qm_image_reader;

qm_image_reader *qm__image_reader_new(qm_store *store, const uint8_t *vm_uuid,
                                      uint64_t image_id);
/* Ends its use of the store.  False: reads hang, and it must not be freed. */
bool qm__image_reader_stop(qm_image_reader *r);
void qm__image_reader_free(qm_image_reader *r);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_image_reader, qm__image_reader_free)

/* The image must be encrypted with this one, which is still needed when it is
 * read; NULL (default): it must be encrypted for this node's key, or not at
 * all.  Else reading it is KEY. */
void
qm__image_reader_decrypt(qm_image_reader *r, const struct qm_image_key *key);
/* The image's ring, if reading has failed because this node certainly has no
 * key for it; else NULL. */
const qm_ring *qm__image_reader_locked_out(const qm_image_reader *r);
/* So many threads help to receive, or check, decrypt, decompress, and hand on;
 * 0 (default): the caller's does it all. */
void qm__image_reader_threads(qm_image_reader *r, unsigned threads);
/* Writes the raw stream to @fd (non-blocking), up to and with the last chunk.
 * The process must ignore SIGPIPE: a reader that is gone is an error (IO).
 * @follow: a chunk that is not there yet is waited for (the writer is at
 * work) until @keep_going says no; else it is CORRUPT (truncated image). */
bool
qm__image_read_to(qm_image_reader *r, int fd, bool follow, int64_t deadline,
                  qm_keep_going keep_going, void *opaque, GError **error);
uint64_t qm__image_read_bytes(const qm_image_reader *r);
/* The log is there up to @end, bytes, they say: so far it is read ahead.  If
 * they are wrong it only takes longer.  One that @yields reads nothing ahead.
 */
void qm__image_reader_is_there(qm_image_reader *r, uint64_t end, bool yields);

/* The key ring of the image with this id; without slots if it has none, or if
 * the image is not there. */
bool
qm__image_read_ring(qm_store *store, const uint8_t *vm_uuid, uint64_t image_id,
                    int64_t deadline, qm_ring *ret, GError **error);

/* Is the image with this id complete?  No is an answer, not an error.  Where
 * the first chunk does not say where the last one is, all headers are read. */
bool qm__image_check(qm_store *store, const uint8_t *vm_uuid, uint64_t image_id,
                     int64_t deadline, bool *ret_complete, uint64_t *ret_length,
                     GError **error);

#endif
