/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Takes and checks the fingerprint of one layer.  The sample covers the places
 * that change when a disk is mounted, repartitioned or rolled back: at most 106
 * reads and 16 MiB.
 */
#include "config.h"
#include <string.h>
#include "base/codec.h"
#include "base/crc32c.h"
#include "base/fail.h"
#include "fingerprint.h"

/* Reaches superblock and group descriptors of a file system, also in the first
 * logical volume of an LVM physical volume. */
#define HEAD_BYTES     (1152 * 1024)
#define TAIL_BYTES     (256 * 1024)
#define SPREAD_READS   32
#define SPREAD_BYTES   (16 * 1024)
#define PARTITIONS_MAX 8
#define WHOLE_BYTES    (1024 * 1024) /* of one read; part of the stored format */

#define SECTOR          512
#define MBR_ENTRIES     446
#define MBR_ENTRY_BYTES 16
#define MBR_FIRST_LBA   8
#define GPT_ENTRY_BYTES 128
#define GPT_FIRST_LBA   32

typedef struct {
    qm_open_disk *disk;
    uint64_t size; /* at the save: a LUN may have grown since */
    GChecksum *sum;
    uint8_t *buf; /* HEAD_BYTES */
} sampler;

static bool
add_extent(sampler *s, uint64_t offset, size_t length, GError **error)
{
    offset -= offset % QM_DISK_BLOCK;
    if (offset >= s->size || length == 0)
        return true;
    if (!qm__disk_read(s->disk, offset, s->buf, length, error))
        return false;
    g_checksum_update(s->sum, s->buf, (gssize) MIN(length, s->size - offset));
    return true;
}

/* Byte offsets from the GPT or MBR in @head.  The guest wrote them: a wrong one
 * only picks other blocks.  Returns their number. */
static unsigned
find_partitions(const uint8_t *head, uint64_t *starts)
{
    unsigned n = 0;

    for (size_t sector = SECTOR; sector <= QM_DISK_BLOCK; sector *= 8) {
        if (memcmp(head + sector, "EFI PART", 8) != 0)
            continue;
        for (size_t i = 0; i < 128 && n < PARTITIONS_MAX; i++) {
            starts[n] = sector * qm__get64(head + 2 * sector +
                                           i * GPT_ENTRY_BYTES + GPT_FIRST_LBA);
            n += starts[n] != 0;
        }
        return n;
    }
    for (size_t i = 0; i < 4 && qm__get16(head + SECTOR - 2) == 0xaa55; i++) {
        starts[n] =
            (uint64_t) SECTOR *
            qm__get32(head + MBR_ENTRIES + i * MBR_ENTRY_BYTES + MBR_FIRST_LBA);
        n += starts[n] != 0;
    }
    return n;
}

/* The extents and their order are part of the stored format. */
static bool
hash_sample(qm_open_disk *disk, const qm_fingerprint *print, uint8_t *ret_hash,
            GError **error)
{
    g_autoptr(GChecksum) sum = g_checksum_new(G_CHECKSUM_SHA256);
    g_autofree uint8_t *buf = g_malloc0(HEAD_BYTES);
    sampler s = {disk, print->size, sum, buf};
    uint64_t starts[PARTITIONS_MAX];
    gsize length = QM_SAMPLE_HASH;
    bool ok = add_extent(&s, 0, HEAD_BYTES, error);
    unsigned partitions = find_partitions(buf, starts);

    for (unsigned i = 0; ok && i < partitions; i++)
        ok = add_extent(&s, starts[i], HEAD_BYTES, error);
    for (unsigned i = 1; ok && i <= SPREAD_READS; i++)
        ok = add_extent(&s, s.size / (SPREAD_READS + 1) * i, SPREAD_BYTES,
                        error);
    ok = ok && add_extent(&s, s.size - MIN(s.size, TAIL_BYTES),
                          TAIL_BYTES + QM_DISK_BLOCK, error);
    for (unsigned i = 0; ok && i < QM_RECENT_SLOTS; i++) {
        uint64_t slot = print->recent.slots[i];
        size_t blocks = MIN(slot % QM_DISK_BLOCK, QM_RECENT_BLOCKS);

        ok = add_extent(&s, slot, blocks * QM_DISK_BLOCK, error);
    }
    if (ok)
        g_checksum_get_digest(sum, ret_hash, &length);
    return ok;
}

bool
qm__fingerprint_take(const qm_disk *layer, const qm_disk_host *host,
                     qm_fingerprint *print, GError **error)
{
    g_autoptr(qm_open_disk) disk = NULL;

    if (!qm__disk_open(layer, host, true, &disk, error))
        return false;
    if (disk->ops->recent != NULL)
        disk->ops->recent(disk, &print->recent);
    print->size = disk->size;
    print->mtime_us = disk->mtime_us;
    print->inode = disk->inode;
    print->holder = disk->holder;
    print->sampled = disk->readable;
    print->taken =
        !disk->readable || hash_sample(disk, print, print->hash, error);
    return print->taken;
}

/* NULL: the metadata is as it was, but for a file's time. */
static const char *
metadata_change(const qm_fingerprint *was, const qm_open_disk *is, bool file)
{
    if (is->size < was->size || (is->size > was->size && is->mtime_us != 0))
        return "other size";
    if (is->mtime_us != was->mtime_us && !file)
        return "other modification time";
    /* A missing reservation proves nothing: targets lose it at a restart. */
    if (was->holder != 0 && is->holder != 0 && was->holder != is->holder)
        return "reserved by a later start";
    return NULL;
}

static bool
is_file(const qm_disk *layer, int64_t mtime_us)
{
    return layer->path != NULL && mtime_us != 0;
}

bool
qm__fingerprint_compare(const qm_disk *layer, const qm_disk_host *host,
                        const qm_fingerprint *print, bool same_node,
                        int64_t *ret_mtime_us, GError **error)
{
    g_autoptr(qm_open_disk) disk = NULL;
    uint8_t hash[QM_SAMPLE_HASH];
    const char *change;

    if (!qm__disk_open(layer, host, false, &disk, error))
        return false;
    /* Each node may have its own copy of a template. */
    if (print->backing && !same_node && print->inode != disk->inode)
        disk->mtime_us = print->mtime_us;
    change = metadata_change(print, disk, is_file(layer, disk->mtime_us));
    if (change == NULL && print->sampled && disk->readable) {
        if (!hash_sample(disk, print, hash, error))
            return false;
        if (memcmp(hash, print->hash, sizeof hash) != 0)
            change = "other content";
    }
    if (change != NULL)
        return qm__fail(error, QM_ERROR_MISMATCH, QM_DISK_CHANGED,
                        layer->target, change, layer->name);
    *ret_mtime_us = disk->mtime_us;
    return true;
}

bool
qm__fingerprint_check(const qm_disk *layer, const qm_disk_host *host,
                      const qm_fingerprint *print, bool same_node,
                      GError **error)
{
    int64_t mtime_us;

    return qm__fingerprint_compare(layer, host, print, same_node, &mtime_us,
                                   error) &&
           (mtime_us == print->mtime_us ||
            qm__fail(error, QM_ERROR_MISMATCH, QM_DISK_CHANGED, layer->target,
                     "other modification time", layer->name));
}

bool
qm__fingerprint_is_complete(const qm_disk *layer, const qm_fingerprint *print)
{
    return print->taken && (print->whole || is_file(layer, print->mtime_us));
}

bool
qm__disk_shows_writes(const qm_disk *layer, const qm_disk_host *host)
{
    g_autoptr(qm_open_disk) disk = NULL;

    return layer->file || (layer->pool != NULL &&
                           qm__disk_open(layer, host, false, &disk, NULL) &&
                           is_file(layer, disk->mtime_us));
}

/* A CRC for each piece is as fast as the storage, and nobody forges these. */
bool
qm__fingerprint_hash_whole(const qm_disk *layer, const qm_disk_host *host,
                           uint64_t size, qm_read_step step, void *opaque,
                           uint8_t *ret_hash, GError **error)
{
    g_autoptr(GChecksum) sum = g_checksum_new(G_CHECKSUM_SHA256);
    g_autofree uint8_t *buf = g_malloc(WHOLE_BYTES);
    g_autoptr(qm_open_disk) disk = NULL;
    gsize length = QM_SAMPLE_HASH;

    if (!qm__disk_open(layer, host, false, &disk, error))
        return false;
    for (uint64_t at = 0; at < size; at += WHOLE_BYTES) {
        size_t bytes = (size_t) MIN(WHOLE_BYTES, size - at);
        uint8_t crc[4];

        if (!step(opaque, bytes, error) ||
            !qm__disk_read(disk, at, buf, WHOLE_BYTES, error))
            return false;
        qm__put32(crc, qm__crc32c(0, buf, bytes));
        g_checksum_update(sum, crc, sizeof crc);
    }
    g_checksum_get_digest(sum, ret_hash, &length);
    return true;
}

bool
qm__fingerprints_confirm(qm_fingerprints *all)
{
    bool any = false;

    QM_EACH_ITEM (qm_fingerprint, p, all->layers) {
        if (!p->asked)
            continue;
        p->mtime_us = p->asked_mtime_us;
        p->asked = p->unchecked = false;
        any = true;
    }
    return any;
}
