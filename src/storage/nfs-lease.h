/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NFS_LEASE_H
#define QM_NFS_LEASE_H

/*
 * Ends another client's lease on an NFS server, by announcing that this client
 * has restarted (RFC 8881, 8.4.1).  The server drops all its locks, open files
 * and delegations, and rejects the I/O that used them.
 */
#include <stdint.h>
#include <quickmig/error.h>
#include "nfs-mount.h"

typedef struct qm_nfs_server qm_nfs_server;

/* A connection of its own to the server of @mount.  @deadline also applies to
 * all later calls.  REFUSED: the mount has an obstacle. */
bool qm__nfs_connect(const qm_nfs_mount *mount, int64_t deadline,
                     qm_nfs_server **ret, GError **error);
void qm__nfs_disconnect(qm_nfs_server *server);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_nfs_server, qm__nfs_disconnect)

/* Does a client with this owner have a lease?  Changes nothing.  AUTH: it has
 * one that this host may not end. */
bool qm__nfs_has_lease(qm_nfs_server *server, const char *owner, bool *ret_has,
                       GError **error);
/* The server cannot tell one boot of the client from the next.  So @allowed is
 * called right before each attempt at the step that ends the lease. */
bool qm__nfs_end_lease(qm_nfs_server *server, const char *owner,
                       bool (*allowed)(void *, GError **), void *opaque,
                       GError **error);
/* Creates a scratch client, and verifies that a second connection ends its
 * lease. */
bool qm__nfs_test_ending(const qm_nfs_mount *mount, int64_t deadline,
                         GError **error);

#endif
