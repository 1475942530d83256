/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The chunk header's disk format.  A header is believed only when magic,
 * checksum, version, VM and every length are right; what stood in the image
 * area before (older images, another VM) never passes for this image.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include "base/codec.h"
#include "base/crc32c.h"
#include "base/fail.h"
#include "image.h"

#define MAGIC          UINT64_C(0x4b4e4843474d4951) /* "QIMGCHNK" */
#define FORMAT_VERSION 1
#define FORMAT_CRYPTED 2 /* who does not know it must not think it damaged */
#define FORMAT_RING    3 /* the same, for the key ring and zstd */

enum {
    AT_MAGIC = 0,
    AT_VERSION = 8,
    AT_UUID = 16,
    AT_END = 160,
    AT_RING_COUNT = 168,
    AT_RING_SENDER = 176,
    AT_RING_SLOTS = 208,
    AT_EXPOSED = 3280,
    AT_CRC = QM_CHUNK_HEADER - 4
};

static const qm_stored layout[] = {
    QM_STORED(12, qm_chunk, flags),
    QM_STORED(32, qm_chunk, image_id),
    QM_STORED(40, qm_chunk, sequence),
    QM_STORED(48, qm_chunk, raw_length),
    QM_STORED(52, qm_chunk, stored_length),
    QM_STORED(56, qm_chunk, codec),
    QM_STORED(60, qm_chunk, payload_crc),
    QM_STORED(64, qm_chunk, total_length),
    QM_STORED(72, qm_chunk, digest),
    QM_STORED(104, qm_chunk, cipher),
    QM_STORED(112, qm_chunk, salt),
    QM_STORED(128, qm_chunk, key_check),
    QM_STORED(144, qm_chunk, tag),
    QM_STORED(AT_END, qm_chunk, end),
    {0},
};

#define SLOT_SIZE (QM_RING_ID_LEN + QM_RING_KEY_LEN)

static_assert(AT_RING_SLOTS + QM_RING_MAX * SLOT_SIZE <= AT_EXPOSED);

/* The oldest one that has what the chunk uses. */
static uint32_t
version_for(const qm_chunk *chunk)
{
    if (chunk->cipher == QM_CIPHER_RING || chunk->codec == QM_CODEC_ZSTD)
        return FORMAT_RING;
    return chunk->cipher == QM_CIPHER_NONE ? FORMAT_VERSION : FORMAT_CRYPTED;
}

void
qm__chunk_out(const qm_chunk *chunk, const uint8_t *vm_uuid, uint8_t *block)
{
    memset(block, 0, QM_CHUNK_HEADER);
    qm__put64(block + AT_MAGIC, MAGIC);
    qm__put32(block + AT_VERSION, version_for(chunk));
    memcpy(block + AT_UUID, vm_uuid, QM_UUID_LEN);
    qm__layout_out(layout, chunk, block);
    qm__chunk_set_end(block, chunk->end);
}

void
qm__chunk_set_end(uint8_t *block, uint64_t end)
{
    qm__put64(block + AT_END, end);
    qm__put32(block + AT_CRC, qm__crc32c(0, block, AT_CRC));
}

void
qm__chunk_set_first(uint8_t *block, const qm_ring *ring, uint64_t exposed)
{
    uint8_t *slot = block + AT_RING_SLOTS;

    qm__put64(block + AT_EXPOSED, exposed);
    qm__put32(block + AT_RING_COUNT, ring->count);
    memcpy(block + AT_RING_SENDER, ring->sender.bytes, QM_NODE_KEY_LEN);
    for (uint32_t i = 0; i < ring->count; i++, slot += SLOT_SIZE) {
        memcpy(slot, ring->slots[i].id, QM_RING_ID_LEN);
        memcpy(slot + QM_RING_ID_LEN, ring->slots[i].wrapped, QM_RING_KEY_LEN);
    }
    qm__put32(block + AT_CRC, qm__crc32c(0, block, AT_CRC));
}

void
qm__chunk_get_ring(const uint8_t *block, qm_ring *ret)
{
    const uint8_t *slot = block + AT_RING_SLOTS;

    ret->count = MIN(qm__get32(block + AT_RING_COUNT), QM_RING_MAX);
    memcpy(ret->sender.bytes, block + AT_RING_SENDER, QM_NODE_KEY_LEN);
    for (uint32_t i = 0; i < ret->count; i++, slot += SLOT_SIZE) {
        memcpy(ret->slots[i].id, slot, QM_RING_ID_LEN);
        memcpy(ret->slots[i].wrapped, slot + QM_RING_ID_LEN, QM_RING_KEY_LEN);
    }
}

uint64_t
qm__chunk_get_exposed(const uint8_t *block)
{
    return qm__get64(block + AT_EXPOSED);
}

static bool
corrupt(const char *what, GError **error)
{
    return qm__fail(error, QM_ERROR_CORRUPT, "chunk header: %s", what);
}

static bool
check_version(uint32_t version, GError **error)
{
    if (version >= FORMAT_VERSION && version <= FORMAT_RING)
        return true;
    return qm__fail(
        error, QM_ERROR_FORMAT,
        "chunk header: format version %u, this program knows %u to %u", version,
        FORMAT_VERSION, FORMAT_RING);
}

bool
qm__chunk_in(const uint8_t *block, const uint8_t *vm_uuid, qm_chunk *ret_chunk,
             GError **error)
{
    qm_chunk c = {0};

    if (qm__get64(block + AT_MAGIC) != MAGIC)
        return corrupt("not there (bad magic)", error);
    if (qm__get32(block + AT_CRC) != qm__crc32c(0, block, AT_CRC))
        return corrupt("checksum is wrong", error);
    if (!check_version(qm__get32(block + AT_VERSION), error))
        return false;
    if (memcmp(block + AT_UUID, vm_uuid, QM_UUID_LEN) != 0)
        return qm__fail(error, QM_ERROR_MISMATCH,
                        "chunk header: it belongs to another VM");
    qm__layout_in(layout, block, &c);
    if (c.codec > QM_CODEC_ZSTD)
        return corrupt("unknown codec", error);
    if (c.cipher > QM_CIPHER_RING)
        return corrupt("unknown cipher", error);
    if (qm__get32(block + AT_VERSION) != version_for(&c))
        return corrupt("unknown cipher or codec for its version", error);
    if (c.raw_length > QM_CHUNK_PAYLOAD || c.stored_length > c.raw_length ||
        (c.codec == QM_CODEC_NONE && c.stored_length != c.raw_length) ||
        (c.flags & ~QM_CHUNK_LAST) != 0)
        return corrupt("lengths or flags are wrong", error);
    *ret_chunk = c;
    return true;
}

uint32_t
qm__chunk_span(const qm_chunk *chunk)
{
    uint32_t payload = chunk->stored_length + QM_CHUNK_HEADER - 1;

    return QM_CHUNK_HEADER + payload / QM_CHUNK_HEADER * QM_CHUNK_HEADER;
}

void
qm__digest_add(GChecksum *digest, const qm_chunk *chunk)
{
    uint8_t fields[24];

    qm__put64(fields, chunk->sequence);
    qm__put32(fields + 8, chunk->raw_length);
    qm__put32(fields + 12, chunk->stored_length);
    qm__put32(fields + 16, chunk->payload_crc);
    qm__put32(fields + 20, chunk->codec);
    g_checksum_update(digest, fields, sizeof fields);
}

void
qm__digest_get(GChecksum *digest, uint8_t *ret_digest)
{
    gsize length = QM_DIGEST_LEN;

    g_checksum_get_digest(digest, ret_digest, &length);
}

uint8_t *
qm__chunk_alloc(size_t size)
{
    uint8_t *buf = aligned_alloc(QM_CHUNK_HEADER, size);

    if (buf == NULL)
        g_error("out of memory");
    return buf;
}
