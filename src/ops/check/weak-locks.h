/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_WEAK_LOCKS_H
#define QM_OPS_WEAK_LOCKS_H

/*
 * Vaults and disk images on shared file systems.  Locks must prevent a second
 * start of a VM, and be released when a node fails.
 */
#include "base/file-system.h"
#include "ops/op.h"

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
/* The consequence, and the fix. */
char *qm__weak_text(const qm_weak_mount *m);
const char *qm__weak_fix(const qm_weak_mount *m);

/* A line for each mount on which the VM has files or its vault.  @vault: NULL:
 * a LUN. */
GPtrArray *qm__weak_texts(const char *vm, const char *xml, const char *vault);
/* The same, as warnings. */
void qm__weak_warn(const qm_op_context *ctx, const char *vm, const char *xml,
                   const char *vault);

#endif
