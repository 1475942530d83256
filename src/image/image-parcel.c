/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <lz4.h>
#include "base/crc32c.h"
#include "base/fail.h"
#include "base/timeouts.h"
#include "image-parcel.h"

qm_parcel *
qm__parcel_new(uint32_t room)
{
    qm_parcel *p = g_new0(qm_parcel, 1);

    p->room = room;
    p->block = qm__chunk_alloc(QM_CHUNK_HEADER + room);
    return p;
}

void
qm__parcel_free(qm_parcel *p)
{
    free(p->block);
    g_free(p->raw);
    g_free(p);
}

uint8_t *
qm__parcel_payload(qm_parcel *p)
{
    if (!p->compress)
        return p->block + QM_CHUNK_HEADER;
    if (p->raw == NULL)
        p->raw = g_malloc(p->room);
    return p->raw;
}

/* Compresses where asked for and worth it; fills the chunk's lengths. */
static void
encode(qm_parcel *p)
{
    uint8_t *out = p->block + QM_CHUNK_HEADER;
    int n = 0;

    if (p->compress && p->filled > QM_CHUNK_HEADER)
        n = LZ4_compress_default((const char *) p->raw, (char *) out,
                                 (int) p->filled,
                                 (int) (p->filled - QM_CHUNK_HEADER));
    p->chunk.raw_length = p->filled;
    if (n > 0) {
        p->chunk.codec = QM_CODEC_LZ4;
        p->chunk.stored_length = (uint32_t) n;
    } else {
        p->chunk.codec = QM_CODEC_NONE;
        p->chunk.stored_length = p->filled;
        if (p->compress && p->filled > 0)
            memcpy(out, p->raw, p->filled);
    }
}

bool
qm__parcel_pack(qm_parcel *p, qm_image_cipher *cipher, GError **error)
{
    uint8_t *payload = p->block + QM_CHUNK_HEADER;
    int64_t before = qm__now();

    encode(p);
    p->took = p->compress ? qm__now() - before : 0;
    if (cipher != NULL && !qm__image_seal(cipher, &p->chunk, payload, error))
        return false;
    p->chunk.payload_crc = qm__crc32c(0, payload, p->chunk.stored_length);
    p->span = qm__chunk_span(&p->chunk);
    memset(payload + p->chunk.stored_length, 0,
           p->span - QM_CHUNK_HEADER - p->chunk.stored_length);
    return true;
}

void
qm__parcel_label(qm_parcel *p, const uint8_t *vm_uuid)
{
    qm__chunk_out(&p->chunk, vm_uuid, p->block);
}

/* --- the way back -------------------------------------------------------- */

bool
qm__chunk_damaged(uint64_t image_id, uint64_t sequence, const char *what,
                  GError **error)
{
    return qm__fail(error, QM_ERROR_CORRUPT,
                    "saved state %" PRIu64
                    " is damaged or truncated at chunk %" PRIu64 ": %s",
                    image_id, sequence, what);
}

void
qm__unpack_room_clear(qm_unpack_room *room)
{
    g_clear_pointer(&room->plain, g_free);
    g_clear_pointer(&room->raw, g_free);
}

bool
qm__chunk_is_whole(const qm_chunk *c, const uint8_t *payload)
{
    return qm__crc32c(0, payload, c->stored_length) == c->payload_crc;
}

/* Decompresses into room->raw. */
static bool
decode(const qm_chunk *c, const uint8_t *payload, qm_unpack_room *room)
{
    int n;

    if (room->raw == NULL)
        room->raw = g_malloc(QM_CHUNK_PAYLOAD);
    n = LZ4_decompress_safe((const char *) payload, (char *) room->raw,
                            (int) c->stored_length, QM_CHUNK_PAYLOAD);
    return n >= 0 && (uint32_t) n == c->raw_length;
}

bool
qm__chunk_unpack(const qm_chunk *c, const qm_image_cipher *cipher,
                 const uint8_t *payload, qm_unpack_room *room,
                 const uint8_t **ret_raw, GError **error)
{
    g_autoptr(GError) why = NULL;

    if (c->cipher != QM_CIPHER_NONE) {
        if (room->plain == NULL)
            room->plain = g_malloc(QM_CHUNK_PAYLOAD);
        if (!qm__image_unseal(cipher, c, payload, room->plain, &why))
            return qm__chunk_damaged(c->image_id, c->sequence, why->message,
                                     error);
        payload = room->plain;
    }
    if (c->codec != QM_CODEC_NONE) {
        if (!decode(c, payload, room))
            return qm__chunk_damaged(c->image_id, c->sequence,
                                     "it does not decompress", error);
        payload = room->raw;
    }
    *ret_raw = payload;
    return true;
}
