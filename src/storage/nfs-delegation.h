/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NFS_DELEGATION_H
#define QM_NFS_DELEGATION_H

/*
 * Keeps other NFS clients from holding a delegation of a file.
 */
typedef struct qm_nfs_recall qm_nfs_recall;

/* Recalls the delegations of @path, and prevents new ones until it is freed.
 * Waits briefly.  NULL: it is not on NFS, or root may not write to it. */
qm_nfs_recall *qm__nfs_recall(const char *path);
void qm__nfs_recall_free(void *recall);

#endif
