/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_VM_DETAILS_H
#define QM_OPS_VM_DETAILS_H

/*
 * A VM's definition, and what it uses on its node.
 */
#include <quickmig/vault.h>
#include "virt/vm-usage.h"
#include "ops/remote/remote.h"

#define QM_DETAILS_DISKS 64

typedef struct {
    const char *vm;
} qm_details_request;

typedef struct {
    qm_vault_info info;
    char *resource; /* NULL: it was named by its vault */
    char *xml;      /* with secrets */
    char *node;     /* NULL: it does not run, and the rest is empty */
    qm_usage usage;
    uint64_t sizes[QM_DETAILS_DISKS]; /* of qm_hardware's disks; 0: unknown */
} qm_details;

/* For qm__remote_run().  Clear the result even on failure. */
extern const qm_remote_op qm__remote_details;
QM_DEFINE_RESULT_CLEANUP(qm_details, qm__remote_details)

#endif
