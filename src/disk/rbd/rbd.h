/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DISK_RBD_H
#define QM_DISK_RBD_H

/*
 * An RBD disk, and the list of the QEMUs that may write to it.  That list is an
 * attribute of the image's header object, which clones and copies do not get.
 */
#include "disk/disk.h"
#include "storage/ceph/rbd-image.h"

/* Connects as the disk's QEMU would, and opens the image. */
bool qm__rbd_connect(const qm_disk *layer, const qm_disk_host *host,
                     qm_ceph **ret, GError **error);
/* Is it an RBD image that only this VM writes to? */
bool qm__rbd_is_fenceable(const qm_disk *layer);

extern const struct qm_image_ops qm__rbd_images; /* rbd-tool.c */

/* --- rbd-clients.c --- */

#define QM_RBD_ADDRESS_MAX 72 /* bytes, with the final NUL */

typedef struct {
    uint64_t generation; /* the VM's when this was recorded */
    uint32_t node_id;
    char address[QM_RBD_ADDRESS_MAX];
} qm_rbd_client;

/* @ret_clients: GArray of qm_rbd_client.  @ret_version: for the next write. */
bool
qm__rbd_clients_read(qm_ceph *image, int64_t deadline, GArray **ret_clients,
                     char **ret_version, GError **error);
/* CONFLICT: the list was written since @version was read, even if it is the
 * same. */
bool
qm__rbd_clients_write(qm_ceph *image, const char *version,
                      const GArray *clients, int64_t deadline, GError **error);
/* Pure.  Lines that name no single client are left out. */
GArray *qm__rbd_clients_in(const char *text);
char *qm__rbd_clients_out(const GArray *clients);

#endif
