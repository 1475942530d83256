/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NFS_CLIENTS_H
#define QM_NFS_CLIENTS_H

/*
 * The nodes as NFS clients.  Each publishes its client owners in a permanent
 * node attribute, which outlives the node and which Pacemaker's ACLs protect.
 */
#include "cluster.h"
#include "pacemaker/model/cib-model.h"

#define QM_NFS_SWITCH "quickmig-end-nfs-leases" /* a cluster property */

typedef struct {
    char *node;
    GStrv owners; /* empty: it has published none */
    char *twin;   /* another node with one of these owners; NULL: none */
    bool online;
    bool down; /* fenced or shut down, and has not rejoined since */
} qm_nfs_client;

/* GPtrArray of qm_nfs_client, one for each cluster node.  Pure. */
GPtrArray *qm__nfs_clients(const qm_cib *cib);
bool qm__nfs_ending_enabled(const qm_cib *cib);
bool qm__nfs_is_published(const qm_cib *cib, const char *node, GStrv owners);
bool qm__nfs_publish(const char *node, GStrv owners, int64_t deadline,
                     GError **error);

#endif
