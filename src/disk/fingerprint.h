/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_FINGERPRINT_H
#define QM_FINGERPRINT_H

/*
 * Evidence of what a disk contained when a guest's memory was saved.  A file's
 * modification time shows every write.  Other disks have no such record, so
 * only reading all of them does.  See doc/internals/fingerprints.md.
 */
#include "recent-writes.h"

#define QM_SAMPLE_HASH 32 /* bytes: SHA-256 */

/* With the disk's name, the difference, and the layer's name. */
#define QM_DISK_CHANGED "disk %s changed after the memory was saved (%s): %s"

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
    bool whole;              /* @whole_hash is valid */
    uint8_t whole_hash[QM_SAMPLE_HASH];
    bool unchecked;         /* the sample is not enough for a resume */
    bool asked;             /* a start was refused for it, */
    int64_t asked_mtime_us; /* and saw this time */
} qm_fingerprint;

/* Of all of a VM's layers. */
typedef struct {
    uint64_t image_id;   /* the saved state that they belong to; 0: none */
    uint64_t generation; /* the record's when they were taken */
    uint32_t node_id;    /* that took them */
    bool frozen;         /* the guest's file systems may be */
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
/* The same, but a file's time alone proves nothing.  @ret_mtime_us: not that of
 * @print if it differs. */
bool qm__fingerprint_compare(const qm_disk *layer, const qm_disk_host *host,
                             const qm_fingerprint *print, bool same_node,
                             int64_t *ret_mtime_us, GError **error);
/* Would @print show every write to @layer? */
bool
qm__fingerprint_is_complete(const qm_disk *layer, const qm_fingerprint *print);
/* The same for a fingerprint without the whole content, before it is taken. */
bool qm__disk_shows_writes(const qm_disk *layer, const qm_disk_host *host);

/* Called before each read of @bytes.  False ends the reading. */
typedef bool (*qm_read_step)(void *opaque, size_t bytes, GError **error);
/* Hashes the layer's first @size bytes.  @ret_hash: QM_SAMPLE_HASH bytes. */
bool qm__fingerprint_hash_whole(const qm_disk *layer, const qm_disk_host *host,
                                uint64_t size, qm_read_step step, void *opaque,
                                uint8_t *ret_hash, GError **error);
/* The administrator says that the disks which a start has asked about are
 * unchanged.  False: it has asked about none.  Pure. */
bool qm__fingerprints_confirm(qm_fingerprints *all);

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
