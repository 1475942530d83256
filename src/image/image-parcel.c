/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <lz4.h>
#include <zstd.h>
#include "base/crc32c.h"
#include "base/fail.h"
#include "base/timeouts.h"
#include "image-parcel.h"

static void
free_compressor(void *context)
{
    (void) ZSTD_freeCCtx(context); /* fails only for a static one */
}

static void
free_decompressor(void *context)
{
    (void) ZSTD_freeDCtx(context); /* the same */
}

/* A new context for each chunk would cost a megabyte of page faults. */
static GPrivate compressor = G_PRIVATE_INIT(free_compressor);
static GPrivate decompressor = G_PRIVATE_INIT(free_decompressor);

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
    if (p->compress == QM_CODEC_NONE)
        return p->block + QM_CHUNK_HEADER;
    if (p->raw == NULL)
        p->raw = g_malloc(p->room);
    return p->raw;
}

/* Bytes in @out; 0: it does not fit into @room. */
static uint32_t
compress(const qm_parcel *p, uint8_t *out, uint32_t room)
{
    size_t n;

    if (p->compress == QM_CODEC_LZ4)
        return (uint32_t) LZ4_compress_default(
            (const char *) p->raw, (char *) out, (int) p->filled, (int) room);
    if (g_private_get(&compressor) == NULL)
        g_private_set(&compressor, ZSTD_createCCtx());
    if (g_private_get(&compressor) == NULL)
        return 0;
    n = ZSTD_compressCCtx(g_private_get(&compressor), out, room, p->raw,
                          p->filled, p->level);
    return ZSTD_isError(n) ? 0 : (uint32_t) n;
}

/* Compresses where asked for and worth it; fills the chunk's lengths. */
static void
encode(qm_parcel *p)
{
    uint8_t *out = p->block + QM_CHUNK_HEADER;
    bool wanted = p->compress != QM_CODEC_NONE;
    uint32_t n = 0;

    if (wanted && p->filled > QM_CHUNK_HEADER)
        n = compress(p, out, p->filled - QM_CHUNK_HEADER);
    p->chunk.raw_length = p->filled;
    if (n > 0) {
        p->chunk.codec = p->compress;
        p->chunk.stored_length = n;
    } else {
        p->chunk.codec = QM_CODEC_NONE;
        p->chunk.stored_length = p->filled;
        if (wanted && p->filled > 0)
            memcpy(out, p->raw, p->filled);
    }
}

bool
qm__parcel_pack(qm_parcel *p, qm_image_cipher *cipher, GError **error)
{
    uint8_t *payload = p->block + QM_CHUNK_HEADER;
    int64_t before = qm__now();

    encode(p);
    p->took = p->compress != QM_CODEC_NONE ? qm__now() - before : 0;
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
    qm__pages_clear(&room->raw);
}

bool
qm__chunk_is_whole(const qm_chunk *c, const uint8_t *payload)
{
    return qm__crc32c(0, payload, c->stored_length) == c->payload_crc;
}

static ZSTD_DCtx *
need_decompressor(void)
{
    if (g_private_get(&decompressor) == NULL)
        g_private_set(&decompressor, ZSTD_createDCtx());
    if (g_private_get(&decompressor) == NULL) /* that is no damage */
        g_error("out of memory");
    return g_private_get(&decompressor);
}

static bool
decode(const qm_chunk *c, const uint8_t *payload, uint8_t *raw)
{
    if (c->codec == QM_CODEC_ZSTD)
        return ZSTD_decompressDCtx(need_decompressor(), raw, c->raw_length,
                                   payload, c->stored_length) == c->raw_length;
    if (c->codec == QM_CODEC_LZ4)
        return LZ4_decompress_safe((const char *) payload, (char *) raw,
                                   (int) c->stored_length,
                                   (int) c->raw_length) == (int) c->raw_length;
    if (payload != raw)
        memcpy(raw, payload, c->raw_length);
    return true;
}

bool
qm__chunk_unpack(const qm_chunk *c, const qm_image_cipher *cipher,
                 const uint8_t *payload, qm_unpack_room *room,
                 const uint8_t **ret_raw, GError **error)
{
    uint8_t *raw = qm__pages_take(&room->raw, c->raw_length), *plain;
    g_autoptr(GError) why = NULL;

    if (c->cipher != QM_CIPHER_NONE) {
        if (room->plain == NULL)
            room->plain = g_malloc(QM_CHUNK_PAYLOAD);
        plain = c->codec == QM_CODEC_NONE ? raw : room->plain;
        if (!qm__image_unseal(cipher, c, payload, plain, &why))
            return qm__chunk_damaged(c->image_id, c->sequence, why->message,
                                     error);
        payload = plain;
    }
    if (!decode(c, payload, raw))
        return qm__chunk_damaged(c->image_id, c->sequence,
                                 "it does not decompress", error);
    *ret_raw = raw;
    return true;
}
