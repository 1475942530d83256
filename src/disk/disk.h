/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DISK_H
#define QM_DISK_H

/*
 * Read-only access to the storage behind a disk, whatever its type.  Nothing
 * here registers, reserves or locks, and every call ends at its deadline.
 */
#include "domain/disks.h"

#define QM_DISK_BLOCK 4096 /* bytes: reads begin at multiples of it */

/* What only the host's libvirt knows. */
typedef struct qm_disk_host qm_disk_host;
struct qm_disk_host {
    const char *uri; /* libvirt's; NULL: the default */
    int64_t deadline;
    /* The caller wipes and frees @ret_value. */
    bool (*secret)(const qm_disk_host *host, const char *name, char **ret_value,
                   GError **error);
    bool (*volume_path)(const qm_disk_host *host, const char *pool,
                        const char *volume, char **ret_path, GError **error);
};

typedef struct qm_disk_ops qm_disk_ops;
struct qm_recent_writes;
struct qm_image_ops;
struct qm_tool_image;

/* An open layer. */
typedef struct {
    const qm_disk_ops *ops;
    void *handle; /* the disk type's own */
    int64_t deadline;
    bool readable;    /* false: only the metadata below is available */
    uint64_t size;    /* bytes */
    int64_t mtime_us; /* files and RBD images only; else 0 */
    uint64_t inode;   /* files on a local file system only; else 0 */
    uint64_t holder;  /* LUNs: quickmig's reservation key; 0: none */
} qm_open_disk;

/* The owner of a VM, as its record names it. */
typedef struct {
    const char *node; /* NULL: no guest runs */
    uint64_t generation;
} qm_disk_owner;

/* A disk type: one file, and one row in disk.c. */
struct qm_disk_ops {
    bool (*match)(const qm_disk *layer);
    /* Appends the strings that identify the storage on this host.  Two layers
     * are the same storage if they share one.  Storage that cannot be reached
     * is identified by its address. */
    void (*identity)(const qm_disk *layer, const qm_disk_host *host,
                     GPtrArray *ids);
    /* Sends one request that no cache can answer.  TIMEOUT: the storage hangs.
     * NULL: only the QEMU that has the disk open can tell. */
    bool (*ping)(const qm_disk *layer, const qm_disk_host *host,
                 GError **error);
    /* What a fingerprint needs.  NULL: this type cannot be read.  @sync: make
     * the metadata durable first. */
    bool (*open)(const qm_disk *layer, const qm_disk_host *host, bool sync,
                 qm_open_disk *disk, GError **error);
    bool (*read)(qm_open_disk *disk, uint64_t offset, void *buf, size_t length,
                 GError **error);
    void (*close)(qm_open_disk *disk);
    /* Adds the places that a rollback would change, if the storage knows them.
     * May be NULL. */
    void (*recent)(qm_open_disk *disk, struct qm_recent_writes *writes);

    /* For storage that fences QEMU's own connection: would a takeover from
     * @owner do that?  @ret_blocked: clients that earlier ones have left
     * blocked.  May be NULL. */
    bool (*check_fencing)(const qm_disk *layer, const qm_disk_host *host,
                          const qm_disk_owner *owner, unsigned *ret_blocked,
                          GError **error);
    bool copy_creates; /* a copy by QEMU never overwrites an existing image */

    /* Adds QEMU's options for @layer to @image.  NULL: qemu-img cannot open
     * this type. */
    bool (*describe)(const qm_disk *layer, const qm_disk_host *host,
                     struct qm_tool_image *image, GError **error);
    /* NULL: its storage makes neither images nor snapshots for us. */
    const struct qm_image_ops *images;
};

extern const qm_disk_ops qm__disk_path_ops;    /* path.c */
extern const qm_disk_ops qm__disk_iscsi_ops;   /* iscsi.c */
extern const qm_disk_ops qm__disk_rbd_ops;     /* rbd.c */
extern const qm_disk_ops qm__disk_network_ops; /* network.c */

/* Never NULL: a layer of no known type has no operations. */
const qm_disk_ops *qm__disk_type(const qm_disk *layer);

/* A <disk> for the new image @name in the pool at @address.  NULL: no type has
 * such pools.  The caller frees. */
char *qm__disk_in_pool(const char *address, const char *name);

/* Gives a pool's volume its path, if it has one.  Other layers stay as they
 * are. */
bool qm__disk_resolve(qm_disk *layer, const qm_disk_host *host, GError **error);

/* See qm_disk_ops.identity.  The caller frees. */
GStrv qm__disk_identity(const qm_disk *layer, const qm_disk_host *host);
/* For disk types: the identity of a SCSI LUN, the same over every transport. */
void qm__disk_identify_lun(const char *serial, uint64_t size, GPtrArray *ids);

/* See qm_disk_ops.ping.  UNSUPPORTED: this type has none. */
bool
qm__disk_ping(const qm_disk *layer, const qm_disk_host *host, GError **error);

/* UNSUPPORTED: this type cannot be read. */
bool qm__disk_open(const qm_disk *layer, const qm_disk_host *host, bool sync,
                   qm_open_disk **ret_disk, GError **error);
/* @offset and @length: multiples of QM_DISK_BLOCK.  Zeros past the end. */
bool qm__disk_read(qm_open_disk *disk, uint64_t offset, void *buf,
                   size_t length, GError **error);
void qm__disk_close(qm_open_disk *disk);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_open_disk, qm__disk_close)

/* chain.c: resolves pool volumes to paths, and appends the backing and data
 * files that only the images name.  An unreadable image ends its chain. */
void qm__disk_complete_chains(GPtrArray *layers, const qm_disk_host *host);

#endif
