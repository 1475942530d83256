/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: feature bits and header extensions are allow-listed.  An unknown
 * one may refer to data outside of the file, which a copy would lack.
 */
#include "config.h"
#include <string.h>
#include "storage/big-endian.h"
#include "image-header.h"

enum { /* byte offsets in a qcow2 header */
       AT_VERSION = 4,
       AT_BACKING_OFFSET = 8,
       AT_BACKING_LENGTH = 16,
       AT_CLUSTER_BITS = 20,
       AT_CAPACITY = 24,
       AT_ENCRYPTION = 32,
       AT_L1_SIZE = 36,
       AT_L1_OFFSET = 40,
       AT_SNAPSHOTS = 60,
       V2_LENGTH = 72,
       AT_INCOMPATIBLE = 72,
       AT_COMPATIBLE = 80,
       AT_AUTOCLEAR = 88,
       AT_HEADER_LENGTH = 100,
       V3_LENGTH = 104,
};

#define INCOMPATIBLE_DIRTY       0x01u
#define INCOMPATIBLE_CORRUPT     0x02u
#define INCOMPATIBLE_DATA_FILE   0x04u
#define INCOMPATIBLE_COMPRESSION 0x08u
#define INCOMPATIBLE_EXTENDED_L2 0x10u
#define COMPATIBLE_LAZY          0x01u
#define AUTOCLEAR_BITMAPS        0x01u

#define EXTENSION_END            0u
#define EXTENSION_BACKING_FORMAT 0xe2792acau
#define EXTENSION_FEATURE_NAMES  0x6803f857u
#define EXTENSION_BITMAPS        0x23852875u
#define EXTENSION_LUKS           0x0537be77u
#define EXTENSION_DATA_FILE      0x44415441u

#define ENCRYPTION_LUKS  2
#define MIN_CLUSTER_BITS 9
#define MAX_CLUSTER_BITS 21
#define MAX_BACKING_NAME 1023

#define LUKS_AT_PAYLOAD  104 /* in sectors of 512 bytes */
#define LUKS_AT_SLOTS    208
#define LUKS_SLOTS       8
#define LUKS_SLOT_SIZE   48
#define LUKS_SLOT_IN_USE 0x00ac71f3u

#define DAMAGED "has a damaged qcow2 header"

/* The first reason is the one that is reported. */
static void
reject(qm_qcow2_header *h, const char *reason)
{
    if (h->unsupported == NULL)
        h->unsupported = reason;
}

static void
set_text(char **field, const uint8_t *data, uint64_t length)
{
    g_free(*field);
    *field = g_strndup((const char *) data, (gsize) length);
}

static void
parse_features(const uint8_t *data, qm_qcow2_header *h)
{
    const uint64_t known = INCOMPATIBLE_DIRTY | INCOMPATIBLE_COMPRESSION |
                           INCOMPATIBLE_EXTENDED_L2;
    uint64_t incompatible = qm__get_be64(data + AT_INCOMPATIBLE);
    uint64_t compatible = qm__get_be64(data + AT_COMPATIBLE);

    if ((incompatible & INCOMPATIBLE_CORRUPT) != 0)
        reject(h, "is marked as corrupt");
    if ((incompatible & INCOMPATIBLE_DATA_FILE) != 0)
        reject(h, "has an external data file");
    if ((incompatible & ~known) != 0 || compatible > COMPATIBLE_LAZY ||
        qm__get_be64(data + AT_AUTOCLEAR) > AUTOCLEAR_BITMAPS)
        reject(h, "uses an unknown qcow2 feature");
    h->extended_l2 = (incompatible & INCOMPATIBLE_EXTENDED_L2) != 0;
    h->lazy_refcounts = (compatible & COMPATIBLE_LAZY) != 0;
}

static void
parse_extensions(const uint8_t *data, uint64_t at, uint64_t end,
                 qm_qcow2_header *h)
{
    while (at + 8 <= end) {
        uint64_t type = qm__get_be32(data + at);
        uint64_t length = qm__get_be32(data + at + 4);

        at += 8;
        if (type == EXTENSION_END)
            return;
        if (length > end - at)
            reject(h, DAMAGED);
        else if (type == EXTENSION_BACKING_FORMAT)
            set_text(&h->backing_format, data + at, length);
        else if (type == EXTENSION_DATA_FILE)
            set_text(&h->data_file, data + at, length);
        else if (type == EXTENSION_BITMAPS)
            h->bitmaps = true;
        else if (type == EXTENSION_LUKS && length >= 8)
            h->luks_offset = qm__get_be64(data + at);
        else if (type != EXTENSION_FEATURE_NAMES)
            reject(h, "has an unknown qcow2 header extension");
        at += (length + 7) / 8 * 8;
    }
}

static void
parse_qcow2(const uint8_t *data, size_t length, bool v3, qm_qcow2_header *h)
{
    uint64_t name_at = qm__get_be64(data + AT_BACKING_OFFSET);
    uint64_t name_length = qm__get_be32(data + AT_BACKING_LENGTH);
    uint64_t bits = qm__get_be32(data + AT_CLUSTER_BITS);
    uint64_t encryption = qm__get_be32(data + AT_ENCRYPTION);
    uint64_t start = v3 ? qm__get_be32(data + AT_HEADER_LENGTH) : V2_LENGTH;

    if (bits < MIN_CLUSTER_BITS || bits > MAX_CLUSTER_BITS ||
        (v3 && start < V3_LENGTH) || start > length ||
        (name_at != 0 && (name_at < start || name_at > length ||
                          name_length > length - name_at))) {
        reject(h, DAMAGED);
        return;
    }
    h->cluster_size = UINT32_C(1) << bits;
    h->capacity = qm__get_be64(data + AT_CAPACITY);
    h->l1_size = qm__get_be32(data + AT_L1_SIZE);
    h->l1_offset = qm__get_be64(data + AT_L1_OFFSET);
    h->snapshots = qm__get_be32(data + AT_SNAPSHOTS);
    h->encrypted = encryption != 0;
    if (h->encrypted && encryption != ENCRYPTION_LUKS)
        reject(h, "uses an encryption other than LUKS");
    if (name_at != 0 && name_length != 0)
        set_text(&h->backing, data + name_at, name_length);
    if (v3)
        parse_features(data, h);
    parse_extensions(data, start,
                     name_at != 0 ? name_at : MIN(length, h->cluster_size), h);
}

void
qm__qcow2_parse(const uint8_t *data, size_t length, qm_qcow2_header *ret)
{
    uint64_t version;

    *ret = (qm_qcow2_header){0};
    if (length < V3_LENGTH || memcmp(data, "QFI\xfb", 4) != 0)
        return;
    ret->qcow2 = true;
    version = qm__get_be32(data + AT_VERSION);
    ret->has_backing = qm__get_be64(data + AT_BACKING_OFFSET) != 0;
    ret->has_data_file = version >= 3 && (qm__get_be64(data + AT_INCOMPATIBLE) &
                                          INCOMPATIBLE_DATA_FILE);
    if (version == 2 || version == 3)
        parse_qcow2(data, length, version == 3, ret);
    else
        reject(ret, "has an unknown qcow version");
}

void
qm__qcow2_clear(qm_qcow2_header *header)
{
    g_free(header->backing);
    g_free(header->backing_format);
    g_free(header->data_file);
    *header = (qm_qcow2_header){0};
}

void
qm__qcow2_mark_clean(uint8_t *data)
{
    if (qm__get_be32(data + AT_VERSION) >= 3)
        data[AT_INCOMPATIBLE + 7] &= (uint8_t) ~INCOMPATIBLE_DIRTY;
}

/* The name is the last item in the first cluster, so it can grow in place. */
bool
qm__qcow2_set_backing(uint8_t *data, size_t length, const char *name)
{
    g_auto(qm_qcow2_header) h = {0};
    size_t size = strlen(name);
    uint64_t at;

    qm__qcow2_parse(data, length, &h);
    if (h.backing == NULL || h.unsupported != NULL || size > MAX_BACKING_NAME)
        return false;
    at = qm__get_be64(data + AT_BACKING_OFFSET);
    if (at + size >= MIN(length, h.cluster_size))
        return false;
    memcpy(data + at, name, size + 1);
    qm__put_be32(data + AT_BACKING_LENGTH, (uint32_t) size);
    return true;
}

char *
qm__qcow2_path(const char *image, const char *name)
{
    g_autofree char *dir = g_path_get_dirname(image);

    if (g_str_has_prefix(name, "file:/"))
        name += strlen("file:");
    if (name[strcspn(name, ":/")] == ':')
        return NULL;
    return name[0] == '/' ? g_strdup(name) : g_build_filename(dir, name, NULL);
}

bool
qm__luks_parse(const uint8_t *data, size_t length, qm_luks_header *ret)
{
    if (length < LUKS_AT_SLOTS + LUKS_SLOTS * LUKS_SLOT_SIZE ||
        memcmp(data, "LUKS\xba\xbe\0\1", 8) != 0)
        return false;
    *ret = (qm_luks_header){.payload = qm__get_be32(data + LUKS_AT_PAYLOAD) *
                                       UINT64_C(512)};
    for (size_t i = 0; i < LUKS_SLOTS; i++)
        if (qm__get_be32(data + LUKS_AT_SLOTS + i * LUKS_SLOT_SIZE) ==
            LUKS_SLOT_IN_USE)
            ret->keys++;
    return true;
}
