/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VOLUME_H
#define QM_VOLUME_H

/*
 * Files on the other host, by nothing but its libvirt's storage pools.
 */
#include "send-note.h"
#include "virt-host.h"

typedef struct {
    char *name;
    char *dir;      /* what its volumes' paths begin with */
    uint64_t space; /* bytes that are free */
    bool active;
    bool devices; /* its volumes are those of LVM */
} send_pool;

/* Those with files or logical volumes, as GPtrArray of send_pool. */
bool send_pools(const send_host *host, GPtrArray **ret, GError **error);
/* A pool for @dir, until it is dropped or the host is rebooted; @dir is made,
 * too. */
bool send_pool_make(const send_host *host, const char *name, const char *dir,
                    GError **error);
/* What such a pool is called; the caller frees. */
char *send_pool_name(const char *dir);
/* Its files stay. */
void send_pool_drop(const send_host *host, const char *name);
/* Could its files have failed to grow?  False also if libvirt cannot tell. */
bool send_pool_is_nearly_full(const send_host *host, const char *name,
                              uint64_t *ret_free);

/* One without data.  @size: bytes, as a guest sees them; of a file, what is not
 * written takes no room.  @format: "raw", "qcow2"; NULL: it is a device.  IO:
 * there is one of that name, or no room. */
bool send_volume_make(const send_host *host, const char *pool, const char *name,
                      uint64_t size, const char *format, GError **error);
/* An empty image for QEMU to mirror @d into, with its qcow2 options and its
 * encryption. */
bool
send_volume_make_for(const send_host *host, const send_copy *d, GError **error);
/* Also in a pool that is inactive or not refreshed; NULL: it has no path. */
char *
send_volume_path(const send_host *host, const char *pool, const char *name);
/* Clones a raw file, which makes it durable, and deletes the original. */
bool
send_volume_move(const send_host *host, const char *from_pool, const char *from,
                 const char *to_pool, const char *to, GError **error);
/* None of that name: true. */
bool send_volume_drop(const send_host *host, const char *pool, const char *name,
                      GError **error);
bool send_volume_exists(const send_host *host, const char *pool,
                        const char *name, bool *ret, GError **error);
/* Changes when the file is written to.  NULL: see @error. */
char *
send_mark_of(const send_host *host, virStorageVolPtr volume, GError **error);
char *send_volume_mark(const send_host *host, const char *pool,
                       const char *name, GError **error);
/* The file @path, wherever it is; there may be a pool of the name
 * send_pool_name() afterwards.  NULL: see @error. */
virStorageVolPtr
send_volume_at(const send_host *host, const char *path, GError **error);
/* NULL: see @error. */
virStorageVolPtr send_volume(const send_host *host, const char *pool,
                             const char *name, GError **error);

#endif
