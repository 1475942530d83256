/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/codec.h"
#include "base/crash.h"
#include "base/crc32c.h"
#include "part.h"

#define MAGIC        UINT64_C(0x3154524150564d51) /* "QMVPART1" */
#define PART_VERSION 1
#define COPIES       2

enum {
    AT_MAGIC = 0,
    AT_VERSION = 8,
    AT_PART = 10,
    AT_CRC = QM_PART_HEADER - 4
};

static const qm_stored layout[] = {
    QM_STORED(12, qm_part_header, length),
    QM_STORED(16, qm_part_header, uuid),
    QM_STORED(32, qm_part_header, sequence),
    QM_STORED(40, qm_part_header, generation),
    QM_STORED(48, qm_part_header, crc),
    {0},
};

static const struct {
    const char *name;
    qm_area area;
    uint32_t room; /* bytes of one copy, header included */
} parts[QM_PART_COUNT] = {
    [QM_PART_SOURCES] = {"sources of disks", QM_AREA_SOURCES,
                         QM_PART_SOURCES_MAX},
    [QM_PART_NVRAM] = {"UEFI variables", QM_AREA_NVRAM, QM_PART_NVRAM_MAX},
    [QM_PART_TPM] = {"TPM state", QM_AREA_TPM, QM_PART_TPM_MAX},
    [QM_PART_FINGERPRINT] = {"disk fingerprints", QM_AREA_FINGERPRINT,
                             QM_PART_FINGERPRINT_MAX},
    [QM_PART_SECRET] = {"image_secret", QM_AREA_SECRET, QM_PART_SECRET_MAX},
};

void
qm__part_header_out(qm_part part, const qm_part_header *h, uint8_t *buf)
{
    memset(buf, 0, QM_PART_HEADER);
    qm__put64(buf + AT_MAGIC, MAGIC);
    qm__put16(buf + AT_VERSION, PART_VERSION);
    qm__put16(buf + AT_PART, (uint16_t) part);
    qm__layout_out(layout, h, buf);
    qm__put32(buf + AT_CRC, qm__crc32c(0, buf, AT_CRC));
}

bool
qm__part_header_in(qm_part part, const uint8_t *buf, const uint8_t *uuid,
                   qm_part_header *ret)
{
    qm_part_header h = {0};

    qm__layout_in(layout, buf, &h);
    if (qm__get64(buf + AT_MAGIC) != MAGIC ||
        qm__get32(buf + AT_CRC) != qm__crc32c(0, buf, AT_CRC) ||
        qm__get16(buf + AT_VERSION) != PART_VERSION ||
        qm__get16(buf + AT_PART) != part ||
        memcmp(h.uuid, uuid, QM_UUID_LEN) != 0 ||
        h.length > parts[part].room - QM_PART_HEADER)
        return false;
    *ret = h;
    return true;
}

/* @ret_data: NULL where this copy is not whole.  @ret: its header, even then.
 */
static bool
read_copy(qm_vault *vault, qm_part part, unsigned copy, qm_part_header *ret,
          uint8_t **ret_data, GError **error)
{
    uint8_t header[QM_PART_HEADER];
    g_autofree uint8_t *buf = NULL;

    memset(ret, 0, sizeof *ret);
    *ret_data = NULL;
    if (!qm__vault_read_area(vault, parts[part].area, copy, header,
                             sizeof header, error))
        return false;
    if (!qm__part_header_in(part, header, qm_vault_get_info(vault)->uuid, ret))
        return true;
    buf = g_malloc(QM_PART_HEADER + (size_t) ret->length);
    if (!qm__vault_read_area(vault, parts[part].area, copy, buf,
                             QM_PART_HEADER + (size_t) ret->length, error))
        return false;
    if (memcmp(buf, header, QM_PART_HEADER) != 0 ||
        qm__crc32c(0, buf + QM_PART_HEADER, ret->length) != ret->crc)
        return true;
    memmove(buf, buf + QM_PART_HEADER, ret->length);
    *ret_data = g_steal_pointer(&buf);
    return true;
}

bool
qm__part_read(qm_vault *vault, qm_part part, GBytes **ret_data,
              uint64_t *ret_generation, GError **error)
{
    qm_part_header h[COPIES];
    g_autofree uint8_t *first = NULL;
    g_autofree uint8_t *second = NULL;
    bool later;

    if (!read_copy(vault, part, 0, &h[0], &first, error) ||
        !read_copy(vault, part, 1, &h[1], &second, error))
        return false;
    later = first == NULL || (second != NULL && h[1].sequence > h[0].sequence);
    *ret_data = NULL;
    *ret_generation = 0;
    if ((later ? second : first) == NULL || h[later].length == 0)
        return true;
    *ret_generation = h[later].generation;
    *ret_data = g_bytes_new_take(later ? g_steal_pointer(&second)
                                       : g_steal_pointer(&first),
                                 h[later].length);
    return true;
}

/* The older copy first. */
static bool
write_copies(qm_vault *vault, qm_part part, unsigned older, const uint8_t *buf,
             size_t length, GError **error)
{
    if (!qm__vault_write_area(vault, parts[part].area, older, buf, length,
                              error))
        return false;
    QM_CRASH_POINT("part-half");
    return qm__vault_write_area(vault, parts[part].area, 1 - older, buf, length,
                                error);
}

bool
qm__part_write(qm_vault *vault, qm_part part, const void *data, size_t length,
               uint64_t generation, GError **error)
{
    qm_part_header old[COPIES];
    qm_part_header h = {.generation = generation, .length = (uint32_t) length};
    g_autofree uint8_t *buf = NULL;
    bool whole[COPIES];

    if (length > parts[part].room - QM_PART_HEADER)
        return qm__fail(
            error, QM_ERROR_INVALID, "%s: %zu bytes; a vault has space for %u",
            parts[part].name, length, parts[part].room - QM_PART_HEADER);
    for (unsigned i = 0; i < COPIES; i++) {
        g_autofree uint8_t *ignored = NULL;

        if (!read_copy(vault, part, i, &old[i], &ignored, error))
            return false;
        whole[i] = ignored != NULL;
    }
    memcpy(h.uuid, qm_vault_get_info(vault)->uuid, QM_UUID_LEN);
    h.sequence = MAX(old[0].sequence, old[1].sequence) + 1;
    h.crc = qm__crc32c(0, data, length);
    buf = g_malloc(QM_PART_HEADER + length);
    qm__part_header_out(part, &h, buf);
    if (length > 0)
        memcpy(buf + QM_PART_HEADER, data, length);
    return write_copies(vault, part,
                        !whole[1] ||
                            (whole[0] && old[0].sequence > old[1].sequence),
                        buf, QM_PART_HEADER + length, error);
}

bool
qm__vault_read_secret(qm_vault *vault, char **ret, GError **error)
{
    g_autoptr(GBytes) data = NULL;
    uint64_t generation;

    if (!qm__part_read(vault, QM_PART_SECRET, &data, &generation, error))
        return false;
    *ret = data != NULL
               ? g_strndup(g_bytes_get_data(data, NULL), g_bytes_get_size(data))
               : NULL;
    return true;
}

bool
qm__vault_write_secret(qm_vault *vault, const char *secret, GError **error)
{
    const char *text = secret != NULL ? secret : "";

    return qm__part_write(vault, QM_PART_SECRET, text, strlen(text), 0, error);
}
