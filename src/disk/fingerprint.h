/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_FINGERPRINT_H
#define QM_FINGERPRINT_H

/*
 * Evidence of what a disk contained when a guest's memory was saved.  Its cost
 * does not depend on the disk's size.  doc/guides/backup.md lists what it
 * detects.
 */
#include "recent-writes.h"

#define QM_SAMPLE_HASH 32 /* bytes: SHA-256 */

/* Of one layer.  The metadata is that of qm_open_disk. */
typedef struct {
    char target[32];
    uint32_t depth;
    bool backing;
    bool taken;   /* false: it only carries @recent over to the next save */
    bool sampled; /* @hash is valid */
    uint64_t size, inode, holder;
    int64_t mtime_us;
    uint8_t hash[QM_SAMPLE_HASH];
    qm_recent_writes recent; /* part of the sample */
} qm_fingerprint;

/* Of all of a VM's layers. */
typedef struct {
    uint64_t image_id;   /* the saved state that they belong to; 0: none */
    uint64_t generation; /* the record's when they were taken */
    uint32_t node_id;    /* that took them */
    GArray *layers;      /* qm_fingerprint */
} qm_fingerprints;

/* Completes @print, whose recent writes the caller has set. */
bool qm__fingerprint_take(const qm_disk *layer, const qm_disk_host *host,
                          qm_fingerprint *print, GError **error);
/* MISMATCH: the layer has changed, and the message says how.  Other errors: it
 * cannot be read.  @same_node: @print was taken on this host. */
bool qm__fingerprint_check(const qm_disk *layer, const qm_disk_host *host,
                           const qm_fingerprint *print, bool same_node,
                           GError **error);

/* --- fingerprint-format.c; see quickmig-vault(5) --- */

qm_fingerprints *qm__fingerprints_new(void);
void qm__fingerprints_free(qm_fingerprints *all);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_fingerprints, qm__fingerprints_free)
/* The entry of @layer, added if it is missing; valid until the next call. */
qm_fingerprint *
qm__fingerprints_entry(qm_fingerprints *all, const qm_disk *layer);
GBytes *qm__fingerprints_out(const qm_fingerprints *all);
/* NULL: malformed, or of another version. */
qm_fingerprints *qm__fingerprints_in(GBytes *data);

#endif
