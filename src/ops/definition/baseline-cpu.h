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

/* Zero @ret before the call, and clear it even on failure. */
bool qm__op_set_cpu(const qm_op_context *ctx, const qm_set_cpu_request *request,
                    qm_set_cpu_result *ret, GError **error);
void qm__set_cpu_result_clear(qm_set_cpu_result *result);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_set_cpu_result, qm__set_cpu_result_clear)

extern const qm_remote_op qm__remote_set_cpu;

#endif
