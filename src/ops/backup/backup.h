/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig backup: virtnbdbackup or qemu-img on the VM's node.
 */
#ifndef QM_BACKUP_H
#define QM_BACKUP_H

#include "ops/remote/remote.h"
#include "ops/lookup/vault-access.h"
#include "retention.h"

typedef struct {
    const char *vm;
    const char *dir; /* absolute; NULL: only forget the last backup */
    bool full, no_compress, dry_run;
    bool verify; /* read the chain even if it is not due */
    bool
        new_destination; /* accept @dir, whatever earlier backups found there */
    qm_retention keep;
    uint64_t bandwidth; /* bytes a second; 0: no limit */
} qm_backup_request;

/* Why a failed backup is worth repeating. */
typedef enum {
    QM_RETRY_NO,
    QM_RETRY_UNSETTLED, /* Pacemaker and the vault disagree about the VM */
    QM_RETRY_BUSY,      /* it is being migrated, started or stopped */
    QM_RETRY_DISPLACED, /* a migration has cancelled the backup */
} qm_backup_retry;

typedef struct {
    qm_vault_info info;
    char *dir, *point;
    bool incremental, quiesced;
    bool unchanged; /* @point is an earlier backup */
    uint64_t bytes;
    GStrv deleted, damaged; /* points; may be NULL */
    /* After a failure: */
    bool recorded; /* in the vault */
    qm_backup_retry retry;
} qm_backup_result;

/* For qm__data_run(). */
extern const qm_remote_op qm__remote_backup;
QM_DEFINE_RESULT_CLEANUP(qm_backup_result, qm__remote_backup)

#endif
