/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NFS_TAKEOVER_H
#define QM_NFS_TAKEOVER_H

/*
 * Ends the NFS leases of fenced nodes, so that nobody waits for their locks.
 */
#include "pacemaker/cluster.h"

typedef struct {
    qm_cluster *cluster;
    const GPtrArray *mounts; /* qm_nfs_mount: the servers to contact */
    int64_t deadline;
    void (*report)(void *opaque, const char *step, const char *text);
    void *opaque;
} qm_nfs_takeover;

/* Failures are only reported: the leases then expire by themselves. */
void qm__nfs_take_over(const qm_nfs_takeover *t);

#endif
