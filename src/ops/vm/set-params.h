/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_SET_PARAMS_H
#define QM_OPS_SET_PARAMS_H

/*
 * quickmig set: changes a VM's parameters without restarting it.
 */
#include "config/params.h"
#include "ops/op.h"

typedef struct {
    const char *vm;
    char *const
        *assignments; /* NAME=VALUE; NAME= removes it; none: only read */
    bool dry_run;
    bool force; /* even if it restarts, or cannot migrate afterwards */
} qm_set_request;

typedef struct {
    char *resource;
    GPtrArray *names;          /* char *: of the assignments */
    qm_config *before, *after; /* on the VM's node, else on this one */
    bool changed;              /* or would be, in a dry run */
} qm_set_result;

/* Changes all of them or none.  Clear @ret even on failure. */
bool qm__op_set(const qm_op_context *ctx, const qm_set_request *request,
                qm_set_result *ret, GError **error);
void qm__set_result_clear(qm_set_result *result);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_set_result, qm__set_result_clear)

#endif
