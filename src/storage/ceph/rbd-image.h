/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_RBD_IMAGE_H
#define QM_RBD_IMAGE_H

/*
 * An RBD image, opened read-only, which neither watches nor locks it.  A client
 * is named by its address, "IP:PORT/NONCE".  Errors: see ceph.h.
 */
#include "ceph.h"

/* Attaches @image to @c, which has none yet.  UNSUPPORTED: format 1. */
bool
qm__rbd_open(qm_ceph *c, const char *image, int64_t deadline, GError **error);
/* The name of its header object. */
const char *qm__rbd_header(const qm_ceph *c);

/* @ret_mtime_us: librbd updates the image's at most once a minute, so those of
 * a sample of its objects count, too. */
bool qm__rbd_stat(qm_ceph *c, int64_t deadline, uint64_t *ret_size,
                  int64_t *ret_mtime_us, GError **error);
bool qm__rbd_read(qm_ceph *c, uint64_t offset, void *buf, size_t length,
                  int64_t deadline, GError **error);

typedef struct {
    uint64_t offset, length;
} qm_rbd_extent;
/* Up to @max extents that were written since its latest snapshot, as GArray of
 * qm_rbd_extent; none without a snapshot. */
bool qm__rbd_since_snapshot(qm_ceph *c, unsigned max, int64_t deadline,
                            GArray **ret_extents, GError **error);

/* The clients that have it open for writing, or had in the last 30 s.
 * @local: only those on this host. */
bool qm__rbd_watchers(qm_ceph *c, bool local, int64_t deadline,
                      GStrv *ret_clients, GError **error);

/* --- rbd-blocklist.c --- */

/* Pure.  An address without a nonce would stand for a whole host. */
bool qm__rbd_is_client(const char *address);
/* Changes nothing.  AUTH: this user may not blocklist. */
bool qm__rbd_may_blocklist(qm_ceph *c, int64_t deadline, GError **error);
/* Blocklists @clients for ten years, reads that back, and breaks their locks
 * on the image.  @ret_brief: one was listed already, and Ceph has kept its
 * earlier expiry. */
bool qm__rbd_blocklist(qm_ceph *c, const char *const *clients, int64_t deadline,
                       bool *ret_brief, GError **error);
/* The number of entries that last for more than a year. */
bool qm__rbd_count_blocklist(qm_ceph *c, int64_t deadline, unsigned *ret_count,
                             GError **error);
/* The holders of its exclusive lock. */
bool qm__rbd_lockers(qm_ceph *c, int64_t deadline, GStrv *ret_clients,
                     GError **error);

#endif
