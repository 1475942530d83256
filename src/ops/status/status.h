/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_STATUS_H
#define QM_OPS_STATUS_H

/*
 * The state of VMs.
 */
#include "ops/diagnose/cluster-status.h"

typedef struct {
    GPtrArray *vms;      /* qm_vm_report */
    GArray *statuses;    /* qm_vm_status, one for each */
    qm_snapshot cluster; /* empty: not asked, or it does not answer */
} qm_status_result;

/* Of the VM at address @vault (may be NULL) and those in @names; without
 * either, of all.  Zero @ret before the call, and clear it even on failure. */
bool qm__op_status(const qm_op_context *ctx, const char *vault, char **names,
                   qm_status_result *ret, GError **error);
void qm__status_result_clear(qm_status_result *result);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_status_result, qm__status_result_clear)

/* Only the first step: adds their unread reports to @vms. */
bool qm__status_select(const qm_op_context *ctx, const char *vault,
                       char **names, GPtrArray *vms, GError **error);

#endif
