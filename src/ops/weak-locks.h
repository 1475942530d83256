/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_WEAK_LOCKS_H
#define QM_OPS_WEAK_LOCKS_H

/*
 * Vaults and disk images on shared file systems.  Locks keep a VM from being
 * started twice, and a dead node's have to be given back.
 */
#include "base/file-system.h"
#include "op.h"

/* A mount whose locks do not do what QEMU and the vaults count on. */
typedef struct {
    char *mount;
    qm_fs_locks locks;
    GPtrArray *vms; /* char *: who has files there */
} qm_weak_mount;

/* Of qm_weak_mount. */
GPtrArray *qm__weak_new(void);
/* @vm has @path; that counts only if its mount is weak.  @table: of mounts,
 * NULL: this host's. */
void qm__weak_add(GPtrArray *list, const char *vm, const char *path,
                  const char *table);
/* What comes of it, and what to do. */
char *qm__weak_text(const qm_weak_mount *m);
const char *qm__weak_fix(const qm_weak_mount *m);

/* A line for each mount on which the VM has files or its vault.  @vault: NULL:
 * a LUN. */
GPtrArray *qm__weak_texts(const char *vm, const char *xml, const char *vault);
/* The same, as warnings. */
void qm__weak_warn(const qm_op_context *ctx, const char *vm, const char *xml,
                   const char *vault);

#endif
