/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DOMAIN_DISKS_H
#define QM_DOMAIN_DISKS_H

/*
 * A disk and its backing chain, as a domain XML describes them.  Like libvirt's
 * virStorageSource, one struct serves for every layer of the chain.  Pure.
 */
#include <quickmig/error.h>
#include <quickmig/names.h>
#include "base/each.h"

typedef enum {
    QM_USE_EXCLUSIVE, /* this VM writes to it */
    QM_USE_SHARED,    /* <shareable/>: other VMs write to it, too */
    QM_USE_BACKING,   /* below an overlay: nobody may write to it */
} qm_layer_use;

typedef enum {
    QM_MIRROR_NONE, /* no block job copies or merges the disk */
    QM_MIRROR_RUNNING,
    QM_MIRROR_READY,
    QM_MIRROR_PIVOTING,
} qm_mirror;

typedef enum {
    QM_SOURCE_SHARED, /* on storage that other hosts reach, too */
    QM_SOURCE_HOST,   /* on one host only */
} qm_source_kind;

/* Reference counted.  A string that does not apply is NULL. */
typedef struct qm_disk {
    char *target;            /* "vda" */
    unsigned depth;          /* 0: the disk's own source */
    struct qm_disk *backing; /* the next layer that the XML names */
    bool described;          /* the XML states what backs it, if anything */
    qm_layer_use use;
    char *xml;           /* its <disk> or <backingStore> */
    const char *element; /* the same, if QEMU connects to a server for it */

    /* Where it is. */
    char *type;          /* as stated: "file", "network" */
    const char *kind;    /* its protocol, or else its type; never NULL */
    char *path;          /* file or block device; a drive's directory */
    char *pool, *volume; /* in a libvirt storage pool */
    char *protocol, *host, *port, *export; /* on a server: the first one */
    qm_url *url;                           /* a LUN, with its login */

    /* Its names.  All are stored or printed, so their forms are fixed. */
    char *name;     /* path or full address; NULL: quickmig cannot open it */
    char *source;   /* to compare a definition with a running domain */
    char *location; /* without the server, for listings */

    /* What the storage allows. */
    bool local;  /* the host opens @path, as one of the next two */
    bool file;   /* it can be created, grown and deleted */
    bool device; /* it has a fixed size, and the host may reserve it */
    bool gated;  /* quickmig logs in itself, and gives a top layer a gate */

    /* How QEMU reads it. */
    char *format;   /* "qcow2" */
    char *luks_xml; /* an <encryption> with its secret, for a copy */
    bool encrypted;
    bool keeps_owner; /* libvirt must not change the owner of its files */
    bool sliced;      /* some layer uses only a part of its storage */
    bool reconnects;  /* QEMU keeps requests while a server is unreachable */

    /* The guest's device; at depth 0 only. */
    char *serial, *alias;
    bool drive;       /* CD-ROM or floppy */
    bool passthrough; /* of SCSI commands */
    bool writable;    /* neither read-only nor a CD-ROM */
    bool read_only, shareable, transient;
    bool optional;                 /* libvirt starts without it */
    bool discard;                  /* the guest may give blocks back */
    bool direct_io, ignores_flush; /* by its cache mode */
    bool caches_writes;            /* by one that the XML states */
    qm_mirror mirror;
    bool merging; /* the layer below may take its place at any moment */

    /* What its image holds; 0 until somebody has inspected that. */
    uint64_t size;      /* bytes: the file's length, */
    uint64_t allocated; /* what of it is no hole, */
    uint64_t capacity;  /* and what the guest sees */
    unsigned key_slots; /* of LUKS, in use */
    bool overridden; /* its header and the XML name different backing files */

    /* What a vault records if it differs from the definition; see sources.h. */
    char *chain_xml; /* by which libvirt opens it again, with its chain */
    char *adoptable; /* the whole <disk> of a LUN that could get a gate */
    bool snapshot;   /* the disk that the VM was started with is below it */
    bool shallow;    /* and more below that: a merge must end in between */
    qm_source_kind place;
    char *proof;  /* while the layers below match it, this one is the newest */
    char *sample; /* "SIZE:HASH" of the gated LUN below it */
} qm_disk;

qm_disk *qm__disk_new(void);
qm_disk *qm__disk_ref(qm_disk *disk);
void qm__disk_unref(void *disk);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_disk, qm__disk_unref)
/* An empty array that owns a reference to each of its disks. */
GPtrArray *qm__disks_new(void);

/* All disks and drives of a domain XML.  CORRUPT. */
bool qm__disks_parse(const char *xml, GPtrArray **ret, GError **error);
/* A single <disk>, attached as @target.  CORRUPT. */
bool qm__disk_parse(const char *element, const char *target, qm_disk **ret,
                    GError **error);
/* Disk @target of a domain XML; NULL: none. */
qm_disk *qm__disk_named(const char *xml, const char *target);
/* A layer at an absolute path or a LUN's address; NULL: it is neither. */
qm_disk *
qm__layer_at(const char *address, const char *target, qm_layer_use use);

/* NULL: none.  It belongs to @disks. */
const qm_disk *qm__disks_find(const GPtrArray *disks, const char *target);
/* Appends those layers of @disk that have a name. */
void qm__disk_list_chain(qm_disk *disk, GPtrArray *layers);

#endif
