/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * One chunk with LAST, as images have them.  Its id is one that no image ever
 * gets, so that neither can stand in for the other.  Its payload is one block
 * of LZ4, whose length when decoded is the chunk's total_length: that may be
 * more than a chunk holds (UEFI variables for AArch64 are 64 MiB, nearly all of
 * it empty).
 */
#include "config.h"
#include <lz4.h>
#include <string.h>
#include "base/crc32c.h"
#include "base/fail.h"
#include "image-pack.h"

static uint64_t
id_of(uint32_t kind)
{
    return UINT64_MAX - kind;
}

/* The payload behind a header's room. */
static bool
compress(GBytes *data, uint8_t **ret_block, uint32_t *ret_length,
         GError **error)
{
    size_t length;
    const char *from = g_bytes_get_data(data, &length);
    int most =
        length <= LZ4_MAX_INPUT_SIZE ? LZ4_compressBound((int) length) : 0;
    g_autofree uint8_t *block = g_malloc(QM_CHUNK_HEADER + (size_t) most);
    int n = most > 0
                ? LZ4_compress_default(from, (char *) block + QM_CHUNK_HEADER,
                                       (int) length, most)
                : 0;

    if (n <= 0 || n > QM_CHUNK_PAYLOAD)
        return qm__fail(error, QM_ERROR_NO_SPACE,
                        "%zu bytes do not fit, even compressed", length);
    *ret_block = g_steal_pointer(&block);
    *ret_length = (uint32_t) n;
    return true;
}

static bool
seal(const qm_image_key *key, const uint8_t *vm_uuid, qm_chunk *chunk,
     uint8_t *payload, GError **error)
{
    g_autoptr(qm_image_cipher) cipher = NULL;

    return key == NULL || (qm__image_cipher_new(key, vm_uuid, chunk->image_id,
                                                &cipher, error) &&
                           qm__image_seal(cipher, chunk, payload, error));
}

bool
qm__pack(const qm_image_key *key, const uint8_t *vm_uuid, uint32_t kind,
         GBytes *data, GBytes **ret, GError **error)
{
    qm_chunk chunk = {.image_id = id_of(kind),
                      .codec = QM_CODEC_NONE,
                      .flags = QM_CHUNK_LAST,
                      .total_length = g_bytes_get_size(data)};
    g_autofree uint8_t *block = NULL;
    uint8_t *payload;
    uint32_t length;

    if (!compress(data, &block, &length, error))
        return false;
    payload = block + QM_CHUNK_HEADER;
    chunk.raw_length = chunk.stored_length = length;
    if (!seal(key, vm_uuid, &chunk, payload, error))
        return false;
    chunk.payload_crc = qm__crc32c(0, payload, length);
    qm__chunk_out(&chunk, vm_uuid, block);
    *ret = g_bytes_new_take(g_steal_pointer(&block),
                            QM_CHUNK_HEADER + (size_t) length);
    return true;
}

static bool
corrupt(const char *what, GError **error)
{
    return qm__fail(error, QM_ERROR_CORRUPT, "%s", what);
}

/* @ret_plain: as compressed; the caller frees. */
static bool
unseal(const qm_image_key *key, const uint8_t *vm_uuid, const qm_chunk *chunk,
       const uint8_t *payload, uint8_t **ret_plain, GError **error)
{
    g_autofree uint8_t *plain = g_malloc(chunk->stored_length + (size_t) 1);
    g_autoptr(qm_image_cipher) cipher = NULL;

    if (chunk->cipher == QM_CIPHER_NONE) {
        memcpy(plain, payload, chunk->stored_length);
    } else if (key == NULL) {
        return qm__fail(error, QM_ERROR_KEY,
                        "it is encrypted, and image_secret is not set");
    } else if (!qm__image_cipher_for(key, vm_uuid, chunk, &cipher, NULL)) {
        return qm__fail(
            error, QM_ERROR_KEY,
            "it was encrypted with another secret than the one that "
            "image_secret names on this node");
    } else if (!qm__image_unseal(cipher, chunk, payload, plain, error)) {
        return false;
    }
    *ret_plain = g_steal_pointer(&plain);
    return true;
}

/* Header and lengths. */
static bool
look(const uint8_t *vm_uuid, GBytes *packed, qm_chunk *ret, GError **error)
{
    size_t length;
    const uint8_t *block = g_bytes_get_data(packed, &length);

    if (length < QM_CHUNK_HEADER)
        return corrupt("it is too short", error);
    return qm__chunk_in(block, vm_uuid, ret, error) &&
           (ret->stored_length == length - QM_CHUNK_HEADER ||
            corrupt("its length is wrong", error));
}

bool
qm__unpack(const qm_image_key *key, const uint8_t *vm_uuid, uint32_t kind,
           GBytes *packed, size_t most, GBytes **ret, GError **error)
{
    const uint8_t *block = g_bytes_get_data(packed, NULL);
    g_autofree uint8_t *plain = NULL;
    g_autofree char *data = NULL;
    qm_chunk chunk;

    if (!look(vm_uuid, packed, &chunk, error))
        return false;
    if (chunk.image_id != id_of(kind) || chunk.codec != QM_CODEC_NONE ||
        chunk.total_length > MIN(most, LZ4_MAX_INPUT_SIZE) ||
        qm__crc32c(0, block + QM_CHUNK_HEADER, chunk.stored_length) !=
            chunk.payload_crc)
        return corrupt("it is damaged, or has an unknown format", error);
    if (!unseal(key, vm_uuid, &chunk, block + QM_CHUNK_HEADER, &plain, error))
        return false;
    data = g_malloc(chunk.total_length + 1);
    if (LZ4_decompress_safe(
            (const char *) plain, data, (int) chunk.stored_length,
            (int) chunk.total_length) != (int) chunk.total_length)
        return corrupt("it cannot be decompressed", error);
    *ret = g_bytes_new_take(g_steal_pointer(&data), chunk.total_length);
    return true;
}
