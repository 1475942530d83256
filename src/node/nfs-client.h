/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NFS_CLIENT_H
#define QM_NFS_CLIENT_H

/* Starts a thread that ends with the daemon. */
void qm__nfs_client_watch(const char *node);

#endif
