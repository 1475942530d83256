/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig backup: virtnbdbackup on the VM's node.
 */
#ifndef QM_BACKUP_H
#define QM_BACKUP_H

#include "ops/remote/remote.h"
#include "ops/vault/vault-access.h"

typedef struct {
    const char *vm;
    const char *dir; /* absolute; NULL: only forget the last backup */
    bool full, no_compress;
    unsigned keep; /* chains; 0: all */
} qm_backup_request;

typedef struct {
    qm_vault_info info;
    char *dir, *point;
    bool incremental, quiesced;
    uint64_t bytes;
} qm_backup_result;

/* For qm__data_run(). */
extern const qm_remote_op qm__remote_backup;
QM_DEFINE_RESULT_CLEANUP(qm_backup_result, qm__remote_backup)

#endif
