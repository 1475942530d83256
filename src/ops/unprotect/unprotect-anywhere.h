/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_UNPROTECT_ANYWHERE_H
#define QM_OPS_UNPROTECT_ANYWHERE_H

/*
 * unprotect.h from any node: a running VM stays on its node.
 */
#include "ops/remote/remote.h"
#include "unprotect.h"

typedef struct {
    char *vm, *resource, *node;
    char *vault; /* NULL: an interrupted run was only completed */
    uint8_t uuid[QM_UUID_LEN];
    char *config;      /* of its former VirtualDomain resource; NULL: none */
    GStrv constraints; /* that are removed */
    GStrv storage;     /* resources that its disks depend on */
    GStrv leftovers;   /* after the last VM: commands that remove the rest */
    bool running, started;
    qm_handover_plan handover;
} qm_unprotected;

/* For qm__remote_run().  Clear the result even on failure. */
extern const qm_remote_op qm__remote_unprotect;
QM_DEFINE_RESULT_CLEANUP(qm_unprotected, qm__remote_unprotect)

#endif
