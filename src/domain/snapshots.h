/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt's snapshot metadata.  Pure.
 */
#ifndef QM_SNAPSHOTS_H
#define QM_SNAPSHOTS_H

#include "disks.h"

#define QM_SNAPSHOT_CURRENT "<!-- current -->" /* after that one's XML */

typedef struct {
    char *xml;
    char *name;
    char *parent, *description; /* may be NULL */
    int64_t time_s;
    bool current;
    bool memory;         /* an image contains the guest's memory */
    bool branched;       /* libvirt has reverted to it with new overlays */
    GPtrArray *disks;    /* qm_disk: the images that contain it */
    GPtrArray *overlays; /* qm_disk: put on top of those, if it is external */
} qm_vm_snapshot;

/* An array of qm_vm_snapshot.  It leaves out what does not parse. */
GPtrArray *qm__snapshots_parse(GStrv list);
GStrv qm__snapshots_texts(const GPtrArray *snapshots);

/* NULL: there is none. */
qm_vm_snapshot *
qm__snapshots_find(const GPtrArray *snapshots, const char *name);
/* Frees @snapshot.  Its parent takes its place. */
void qm__snapshots_remove(GPtrArray *snapshots, qm_vm_snapshot *snapshot);
/* @overlay has been merged into @base.  False: no snapshot named it. */
bool qm__snapshots_relink(GPtrArray *snapshots, const char *overlay,
                          const qm_disk *base);
/* Its XML with the paths of @layers in place of pool volumes; the caller frees.
 * NULL: it has no volumes. */
char *qm__snapshot_with_paths(const qm_vm_snapshot *snapshot,
                              const GPtrArray *layers);

/* The XML for a new snapshot of @disks in the domain @xml.  @overlays: a path
 * for each; NULL: it is internal.  The caller frees. */
char *
qm__snapshot_request(const char *name, const char *description, const char *xml,
                     const GPtrArray *disks, GStrv overlays);

#endif
