/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig restore: a backup replaces a VM's disks, or becomes a new VM.
 */
#ifndef QM_RESTORE_H
#define QM_RESTORE_H

#include "backup-point.h"
#include "ops/data/new-vm.h"
#include "ops/remote/remote.h"

typedef struct {
    const char *vm;
    const char *dir;      /* absolute; NULL: only delete the old files */
    const char *point;    /* NULL: the newest */
    qm_new_vm_request as; /* without a name: in place */
    bool force;           /* the backup may have other disks, or another UUID */
    bool delete_old;
    const char *scratch; /* see qm_work_dir */
} qm_restore_request;

typedef struct {
    qm_vault_info info;
    char *point;
    int64_t time_us;            /* of the backup */
    GStrv disks, kept, deleted; /* paths; may be NULL */
    bool started;
} qm_restore_result;

/* For qm__data_run().  A new VM can be made on any node. */
extern const qm_remote_op qm__remote_restore;
QM_DEFINE_RESULT_CLEANUP(qm_restore_result, qm__remote_restore)

/* For a lost VM that has just been recreated from its backup in @dir, and is
 * off.  Records that as its last backup, so that the next one is missed if it
 * does not come.  A failure is a warning. */
void qm__record_recovery(const qm_op_context *ctx, const char *vm,
                         const char *dir, const qm_backup_point *point);

#endif
