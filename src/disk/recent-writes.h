/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_RECENT_WRITES_H
#define QM_RECENT_WRITES_H

/*
 * Where a guest has written lately: the blocks that a restored backup or a
 * reverted snapshot loses.  Each write replaces the slot that its address
 * hashes to, so the last write is always present, and a block that is written
 * all the time cannot push the others out.
 */
#include "disk.h"

#define QM_RECENT_SLOTS  64
#define QM_RECENT_BLOCKS 16 /* kept of one write, at most */

typedef struct qm_recent_writes {
    /* Byte offset of the first block plus the number of blocks; 0: empty. */
    uint64_t slots[QM_RECENT_SLOTS];
} qm_recent_writes;

static inline void
qm__recent_add(qm_recent_writes *r, uint64_t offset, uint32_t length)
{
    uint64_t first = offset / QM_DISK_BLOCK;
    uint64_t end = (offset + length + QM_DISK_BLOCK - 1) / QM_DISK_BLOCK;
    uint64_t hash = first * UINT64_C(0x9e3779b97f4a7c15) >> 58;

    r->slots[hash % QM_RECENT_SLOTS] =
        first * QM_DISK_BLOCK + MIN(end - first, QM_RECENT_BLOCKS);
}

static inline void
qm__recent_merge(qm_recent_writes *r, const qm_recent_writes *newer)
{
    for (unsigned i = 0; i < QM_RECENT_SLOTS; i++)
        if (newer->slots[i] != 0)
            r->slots[i] = newer->slots[i];
}

#endif
