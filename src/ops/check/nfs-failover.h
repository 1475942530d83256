/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NFS_FAILOVER_H
#define QM_NFS_FAILOVER_H

/*
 * How long a failover will wait for a failed node's locks on an NFS mount.  The
 * server is tested, not judged by its type.
 */
#include "ops/op.h"
#include "pacemaker/model/cib-model.h"

typedef enum {
    QM_NFS_WAIT_NONE,    /* a survivor ends the lease */
    QM_NFS_WAIT_LEASE,   /* until it expires */
    QM_NFS_WAIT_RETURN,  /* NFS 3: until the node is back */
    QM_NFS_WAIT_UNKNOWN, /* the server does not respond */
} qm_nfs_wait;

typedef struct {
    char *mount;
    qm_nfs_wait wait;
    unsigned lease_s;
    char *cause; /* NULL: there is no wait */
    char *fix;   /* NULL: nothing is wrong */
} qm_nfs_forecast;

/* GPtrArray of qm_nfs_forecast for the NFS mounts of @paths.  Takes at most a
 * few seconds.  @nodes: also check that the server knows each online node. */
GPtrArray *
qm__nfs_forecasts(const qm_cib *cib, const GPtrArray *paths, bool nodes);
/* The same for the cluster's pools, or only for the one at @address. */
bool qm__op_nfs_forecasts(const qm_op_context *ctx, const char *address,
                          GPtrArray **ret, GError **error);
/* One sentence.  The caller frees. */
char *qm__nfs_forecast_text(const qm_nfs_forecast *forecast);

#endif
