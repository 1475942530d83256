/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Is an image complete?  The last chunk is written when all before it is
 * durable, and the first one says where it is: two headers tell.  Images of the
 * first release do not say it: there all headers are read, one after the other.
 */
#include "config.h"
#include <string.h>
#include "image-ahead.h"

typedef struct {
    qm_store *store;
    qm_ahead *log;
    const uint8_t *block;                   /* the header at position */
    uint64_t sequence, position, raw_total; /* of the next chunk; bytes */
    GChecksum *digest;
} walker;

static bool
read_header(walker *w, int64_t deadline, GError **error)
{
    const qm_ahead_patience p = {.deadline = deadline, .wake_fd = -1};

    return qm__ahead_seek(w->log, w->position, &p, error) &&
           qm__ahead_get(w->log, QM_CHUNK_HEADER, &p, &w->block, error);
}

static bool
is_right(const walker *w, const qm_chunk *last)
{
    uint8_t digest[QM_DIGEST_LEN];

    qm__digest_get(w->digest, digest);
    return last->total_length == w->raw_total &&
           memcmp(digest, last->digest, QM_DIGEST_LEN) == 0;
}

/* Is the last chunk where the first one says?  What follows from that is the
 * same as of a walk: whoever reads the image checks all of it. */
static bool
look_at_end(walker *w, const uint8_t *vm_uuid, const qm_chunk *first,
            int64_t deadline, bool *ret_complete, GError **error)
{
    qm_chunk c = {0};

    if (first->end == QM_END_OPEN || first->end % QM_CHUNK_HEADER != 0 ||
        first->end > w->store->capacity - QM_CHUNK_HEADER)
        return true;
    w->position = first->end;
    if (!read_header(w, deadline, error))
        return false;
    *ret_complete = qm__chunk_in(w->block, vm_uuid, &c, NULL) &&
                    c.image_id == first->image_id && c.sequence > 0 &&
                    (c.flags & QM_CHUNK_LAST) &&
                    qm__chunk_span(&c) <= w->store->capacity - w->position;
    if (*ret_complete)
        w->position += qm__chunk_span(&c);
    return true;
}

/* Up to the last chunk, or to where the image is cut off. */
static bool
walk(walker *w, const uint8_t *vm_uuid, uint64_t image_id, int64_t deadline,
     bool *ret_complete, GError **error)
{
    qm_chunk c = {0};

    *ret_complete = false;
    while (!(c.flags & QM_CHUNK_LAST)) {
        if (w->position + QM_CHUNK_HEADER > w->store->capacity)
            return true;
        if (!read_header(w, deadline, error))
            return false;
        if (!qm__chunk_in(w->block, vm_uuid, &c, NULL) ||
            c.image_id != image_id || c.sequence != w->sequence ||
            qm__chunk_span(&c) > w->store->capacity - w->position)
            return true;
        if (c.sequence == 0 && c.end != 0)
            return look_at_end(w, vm_uuid, &c, deadline, ret_complete, error);
        w->raw_total += c.raw_length;
        qm__digest_add(w->digest, &c);
        w->position += qm__chunk_span(&c);
        w->sequence++;
    }
    *ret_complete = is_right(w, &c);
    return true;
}

bool
qm__image_check(qm_store *store, const uint8_t *vm_uuid, uint64_t image_id,
                int64_t deadline, bool *ret_complete, uint64_t *ret_length,
                GError **error)
{
    g_autoptr(GChecksum) digest = g_checksum_new(G_CHECKSUM_SHA256);
    walker w = {.store = store, .log = qm__ahead_new(store), .digest = digest};
    bool ok = walk(&w, vm_uuid, image_id, deadline, ret_complete, error);

    if (ok)
        *ret_length = w.position;
    (void) qm__ahead_free(w.log); /* leaked while a read hangs */
    return ok;
}

bool
qm__image_read_ring(qm_store *store, const uint8_t *vm_uuid, uint64_t image_id,
                    int64_t deadline, qm_ring *ret, GError **error)
{
    walker w = {.store = store, .log = qm__ahead_new(store)};
    bool ok = read_header(&w, deadline, error);
    qm_chunk c;

    if (ok)
        ret->count = 0;
    if (ok && qm__chunk_in(w.block, vm_uuid, &c, NULL) &&
        c.image_id == image_id && c.cipher == QM_CIPHER_RING)
        qm__chunk_get_ring(w.block, ret);
    (void) qm__ahead_free(w.log); /* leaked while a read hangs */
    return ok;
}
