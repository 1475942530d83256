/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_RBD_SOURCE_H
#define QM_RBD_SOURCE_H

/*
 * What a domain XML says about an RBD disk.  Pure.
 */
#include "domain/disks.h"

/* What the XML leaves to Ceph's configuration file is NULL. */
typedef struct {
    char *monitors; /* "host,host:port" */
    char *user;
    char *secret; /* for qm__vm_secret() */
    char *config;
    char *pool, *space, *image;
} qm_rbd_source;

bool qm__layer_is_rbd(const qm_disk *layer);
/* UNSUPPORTED: it names a snapshot, or no pool. */
bool
qm__rbd_source_read(const qm_disk *layer, qm_rbd_source *ret, GError **error);
void qm__rbd_source_clear(qm_rbd_source *source);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_rbd_source, qm__rbd_source_clear)

/* A <disk> on the raw image @name in the pool at @address, or beside @model.
 * NULL: that is no pool.  The caller frees. */
char *qm__rbd_disk_in(const char *address, const char *name);
char *qm__rbd_disk_beside(const qm_disk *model, const char *name);

#endif
