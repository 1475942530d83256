/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_BASELINE_CPU_H
#define QM_OPS_BASELINE_CPU_H

/*
 * Gives a VM a CPU model with which it can migrate to every node.
 */
#include <quickmig/vault.h>
#include "ops/remote/remote.h"

typedef struct {
    const char *vm;
    bool force; /* ignore nodes whose CPU is unknown */
} qm_set_cpu_request;

typedef struct {
    qm_vault_info info;
    char *cpu_xml;
    GStrv nodes; /* that support it */
    bool changed;
} qm_set_cpu_result;

/* For qm__remote_run().  Clear the result even on failure. */
extern const qm_remote_op qm__remote_set_cpu;
QM_DEFINE_RESULT_CLEANUP(qm_set_cpu_result, qm__remote_set_cpu)

#endif
