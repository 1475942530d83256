/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_LAYERS_H
#define QM_LAYERS_H

/*
 * The storage behind a VM's hard disks, as its XML names it: one layer for each
 * disk's source, and one for each image of its backing chain.  Pure.
 */
#include <quickmig/error.h>
#include <quickmig/names.h>

typedef enum {
    QM_USE_EXCLUSIVE, /* this VM writes to it */
    QM_USE_SHARED,    /* <shareable/>: other VMs write to it, too */
    QM_USE_BACKING,   /* below an overlay: nobody may write to it */
} qm_layer_use;

typedef struct {
    char *target;   /* "vda" */
    unsigned depth; /* 0: the disk's own source */
    qm_layer_use use;
    char *name;     /* path or address, for messages */
    char *format;   /* "qcow2"; NULL: not stated */
    bool described; /* the XML states what backs it, if anything */

    /* Where it is; what does not apply is NULL. */
    char *path;          /* file, directory or block device */
    char *pool, *volume; /* in a libvirt storage pool */
    qm_url *lun;         /* iSCSI */
    char *protocol;      /* another network disk, with: */
    char *host, *port, *export;
    char *element; /* its <disk> or <backingStore>, for QEMU to open it */
} qm_layer;

void qm__layer_free(qm_layer *layer);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_layer, qm__layer_free)

/* An empty array that owns its layers. */
GPtrArray *qm__layers_new(void);
/* Appends the layers of a domain XML.  Read-only disks have none.  CORRUPT. */
bool qm__layers_of_domain(const char *xml, GPtrArray *layers, GError **error);
/* The same for only the read-only disks that a start needs, as
 * QM_USE_BACKING. */
bool qm__layers_read_only(const char *xml, GPtrArray *layers, GError **error);
/* The same for a single <disk> element, attached as @target. */
bool qm__layers_of_disk(const char *xml, const char *target, GPtrArray *layers,
                        GError **error);
/* A layer at an absolute path or an iscsi:// address; NULL: it is neither. */
qm_layer *
qm__layer_at(const char *address, const char *target, qm_layer_use use);

#endif
