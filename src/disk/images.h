/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DISK_IMAGES_H
#define QM_DISK_IMAGES_H

/*
 * Storage that keeps raw images in pools, and has snapshots of its own.
 */
#include "disk.h"

/* Each with its argument. */
typedef enum {
    QM_IMAGE_CREATE,          /* its size in bytes */
    QM_IMAGE_RESIZE,          /* likewise */
    QM_IMAGE_RENAME,          /* its new location */
    QM_IMAGE_DELETE,          /* NULL */
    QM_IMAGE_SNAPSHOT,        /* the snapshot's name */
    QM_IMAGE_ROLL_BACK,       /* likewise */
    QM_IMAGE_DELETE_SNAPSHOT, /* likewise */
} qm_image_change;

typedef struct {
    char name[256];
    int64_t time_s;
    uint64_t size;
} qm_image_snapshot;

typedef struct {
    uint64_t offset, length;
} qm_image_extent;

typedef struct qm_image_ops {
    /* A <disk> for the new image @name, which the caller frees; or NULL. */
    char *(*in_pool)(const char *address, const char *name);
    char *(*beside)(const qm_disk *model, const char *name);
    bool (*change)(const qm_disk *layer, const qm_disk_host *host,
                   qm_image_change change, const char *argument,
                   GError **error);
    /* GArray of qm_image_snapshot, oldest first. */
    bool (*snapshots)(const qm_disk *layer, const qm_disk_host *host,
                      GArray **ret, GError **error);
    /* GArray of qm_image_extent: all that differs between two snapshots. */
    bool (*difference)(const qm_disk *layer, const qm_disk_host *host,
                       const char *from, const char *to, GArray **ret,
                       GError **error);
    /* Stores a snapshot's description; @text NULL removes it. */
    bool (*set_description)(const qm_disk *layer, const qm_disk_host *host,
                            const char *snapshot, const char *text,
                            GError **error);
    /* Appends them as "SNAPSHOT=TEXT". */
    bool (*descriptions)(const qm_disk *layer, const qm_disk_host *host,
                         GStrv *list, GError **error);
} qm_image_ops;

#endif
