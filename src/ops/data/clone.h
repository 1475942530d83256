/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig clone: a new VM with a copy of another one's current data.
 */
#ifndef QM_CLONE_H
#define QM_CLONE_H

#include "new-vm.h"
#include "ops/remote/remote.h"

typedef struct {
    const char *vm;
    qm_new_vm_request as;
} qm_clone_request;

typedef struct {
    qm_vault_info info; /* the clone's */
    GStrv disks;
    bool quiesced;
} qm_clone_result;

/* For qm__data_run(). */
extern const qm_remote_op qm__remote_clone;
QM_DEFINE_RESULT_CLEANUP(qm_clone_result, qm__remote_clone)

#endif
