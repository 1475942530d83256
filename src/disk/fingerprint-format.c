/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A VM's fingerprints as the vault stores them.  The vault's part header adds
 * magic and checksum.  Release 0.5.0 ignores unknown flags, and any second
 * entry of a layer, so it still checks the sample.
 */
#include "config.h"
#include <string.h>
#include "base/codec.h"
#include "fingerprint.h"

#define FORMAT_VERSION 1
#define HEADER_BYTES   24

static const qm_stored header_layout[] = {
    QM_STORED(4, qm_fingerprints, node_id),
    QM_STORED(8, qm_fingerprints, image_id),
    QM_STORED(16, qm_fingerprints, generation),
    {0},
};

/* An entry; with HAS_RECENT the slots follow it. */
static const qm_stored entry_layout[] = {
    QM_STORED(0, qm_fingerprint, target),
    QM_STORED(32, qm_fingerprint, depth),
    QM_STORED(40, qm_fingerprint, size),
    QM_STORED(48, qm_fingerprint, mtime_us),
    QM_STORED(56, qm_fingerprint, inode),
    QM_STORED(64, qm_fingerprint, holder),
    QM_STORED(72, qm_fingerprint, hash),
    {0},
};

enum {
    AT_FLAGS = 36,
    ENTRY_BYTES = 72 + QM_SAMPLE_HASH,
    LONG_ENTRY_BYTES = ENTRY_BYTES + 8 * QM_RECENT_SLOTS,
};

enum {
    BACKING = 1,
    TAKEN = 2,
    SAMPLED = 4,
    HAS_RECENT = 8,
    FROZEN = 32, /* of the VM, in each first entry */
    UNCHECKED = 64,
    WHOLE = 128, /* a second entry, with this hash */
    ASKED = 256, /* a second entry, with this time */
};

qm_fingerprints *
qm__fingerprints_new(void)
{
    qm_fingerprints *all = g_new0(qm_fingerprints, 1);

    all->layers = g_array_new(FALSE, TRUE, sizeof(qm_fingerprint));
    return all;
}

void
qm__fingerprints_free(qm_fingerprints *all)
{
    if (all == NULL)
        return;
    g_array_unref(all->layers);
    g_free(all);
}

qm_fingerprint *
qm__fingerprints_entry(qm_fingerprints *all, const qm_disk *layer)
{
    qm_fingerprint key = {.depth = layer->depth,
                          .backing = layer->use == QM_USE_BACKING};

    g_strlcpy(key.target, layer->target, sizeof key.target);
    QM_EACH_ITEM (qm_fingerprint, p, all->layers)
        if (strcmp(p->target, key.target) == 0 && p->depth == key.depth &&
            p->backing == key.backing)
            return p;
    g_array_append_val(all->layers, key);
    return &g_array_index(all->layers, qm_fingerprint, all->layers->len - 1);
}

static void
entry_out(const qm_fingerprint *p, uint32_t flags, GByteArray *out)
{
    uint8_t buf[LONG_ENTRY_BYTES] = {0};

    flags |= (p->backing ? BACKING : 0) | (p->taken ? TAKEN : 0) |
             (p->sampled ? SAMPLED : 0) | (p->unchecked ? UNCHECKED : 0);
    for (size_t i = 0; i < QM_RECENT_SLOTS; i++) {
        qm__put64(buf + ENTRY_BYTES + 8 * i, p->recent.slots[i]);
        flags |= p->recent.slots[i] != 0 ? HAS_RECENT : 0;
    }
    qm__layout_out(entry_layout, p, buf);
    qm__put32(buf + AT_FLAGS, flags);
    g_byte_array_append(out, buf,
                        flags & HAS_RECENT ? LONG_ENTRY_BYTES : ENTRY_BYTES);
}

static void
layer_out(const qm_fingerprints *all, const qm_fingerprint *p, GByteArray *out)
{
    qm_fingerprint more = {.depth = p->depth,
                           .backing = p->backing,
                           .mtime_us = p->asked_mtime_us};

    entry_out(p, all->frozen ? FROZEN : 0, out);
    if (!p->whole && !p->asked)
        return;
    memcpy(more.target, p->target, sizeof more.target);
    memcpy(more.hash, p->whole_hash, sizeof more.hash);
    entry_out(&more, (p->whole ? WHOLE : 0) | (p->asked ? ASKED : 0), out);
}

GBytes *
qm__fingerprints_out(const qm_fingerprints *all)
{
    GByteArray *out = g_byte_array_new();
    uint8_t header[HEADER_BYTES];

    qm__put32(header, FORMAT_VERSION);
    qm__layout_out(header_layout, all, header);
    g_byte_array_append(out, header, sizeof header);
    for (guint i = 0; i < all->layers->len; i++)
        layer_out(all, &g_array_index(all->layers, qm_fingerprint, i), out);
    return g_byte_array_free_to_bytes(out);
}

/* Returns the entry's length; 0: it is truncated. */
static size_t
entry_in(const uint8_t *buf, size_t left, qm_fingerprint *p)
{
    uint32_t flags = left >= ENTRY_BYTES ? qm__get32(buf + AT_FLAGS) : 0;
    size_t length = flags & HAS_RECENT ? LONG_ENTRY_BYTES : ENTRY_BYTES;

    if (left < length)
        return 0;
    *p = (qm_fingerprint){
        .backing = flags & BACKING,
        .taken = flags & TAKEN,
        .sampled = flags & SAMPLED,
        .unchecked = flags & UNCHECKED,
    };
    qm__layout_in(entry_layout, buf, p);
    p->target[sizeof p->target - 1] = '\0';
    for (size_t i = 0; i < QM_RECENT_SLOTS && (flags & HAS_RECENT); i++)
        p->recent.slots[i] = qm__get64(buf + ENTRY_BYTES + 8 * i);
    return length;
}

static void
add_entry(qm_fingerprints *all, const qm_fingerprint *p, uint32_t flags)
{
    qm_fingerprint *first;

    all->frozen |= (flags & FROZEN) != 0;
    if ((flags & (WHOLE | ASKED)) == 0 || all->layers->len == 0) {
        g_array_append_val(all->layers, *p);
        return;
    }
    first = &g_array_index(all->layers, qm_fingerprint, all->layers->len - 1);
    first->whole = flags & WHOLE;
    first->asked = flags & ASKED;
    first->asked_mtime_us = p->mtime_us;
    memcpy(first->whole_hash, p->hash, QM_SAMPLE_HASH);
}

qm_fingerprints *
qm__fingerprints_in(GBytes *data)
{
    g_autoptr(qm_fingerprints) all = qm__fingerprints_new();
    gsize size;
    const uint8_t *buf = g_bytes_get_data(data, &size);

    if (size < HEADER_BYTES || qm__get32(buf) != FORMAT_VERSION)
        return NULL;
    qm__layout_in(header_layout, buf, all);
    for (size_t at = HEADER_BYTES; at < size;) {
        qm_fingerprint p;
        size_t length = entry_in(buf + at, size - at, &p);

        if (length == 0)
            return NULL;
        add_entry(all, &p, qm__get32(buf + at + AT_FLAGS));
        at += length;
    }
    return g_steal_pointer(&all);
}
