/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_POWER_H
#define QM_OPS_POWER_H

/*
 * Starts, stops and reboots a VM through Pacemaker, from any node.
 */
#include <quickmig/record.h>
#include "ops/op.h"

typedef enum {
    QM_POWER_START,
    QM_POWER_STOP, /* as stop_action says; auto: by the VM's disks */
    QM_POWER_SHUTDOWN,
    QM_POWER_POWEROFF,
    QM_POWER_REBOOT,
} qm_power_action;

typedef struct {
    const char *vm; /* resource id or VM name */
    qm_power_action action;
    bool force;    /* even if other VMs are interrupted */
    bool approved; /* a step of another command: no simulation or prompt */
    bool dry_run;
} qm_power_request;

typedef struct {
    char *vm, *resource;
    char *node;        /* where it runs; NULL: nowhere */
    const char *state; /* qm_state_name(); NULL: unknown */
    bool changed;      /* false: it was in the requested state already */
    bool has_record;   /* false: its vault cannot be read on this node */
    qm_record record;
    char *cause;          /* the whole of the record's; NULL: no record */
    char *preview;        /* of a dry run that would change it: "be booted" */
    bool booted, resumed; /* by this start; neither: adopted, or unknown */
    int64_t total_us;
} qm_power_result;

/* Returns when the VM is in the requested state.  After CANCELLED or TIMEOUT,
 * Pacemaker continues with what it was asked to do. */
bool qm__op_power(const qm_op_context *ctx, const qm_power_request *request,
                  qm_power_result *ret, GError **error);
void qm__power_result_clear(qm_power_result *result);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_power_result, qm__power_result_clear)

#endif
