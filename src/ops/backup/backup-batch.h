/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * quickmig backup for a list of VMs, from any node.
 */
#ifndef QM_BACKUP_BATCH_H
#define QM_BACKUP_BATCH_H

#include "backup.h"

typedef struct {
    qm_backup_request each; /* without its vm */
    GStrv vms;              /* NULL: all */
    bool local;             /* only those that this node has */
    bool once; /* one that is migrating is left to the caller, without a result
                */
    /* Called once for each VM.  @why NULL: it has succeeded. */
    void (*done)(void *opaque, const char *vm, const qm_backup_result *result,
                 const GError *why);
    void *opaque;
} qm_backup_batch;

/* One VM's failure neither ends the batch, nor fails this call. */
bool qm__op_backup(const qm_op_context *ctx, const qm_backup_batch *batch,
                   GError **error);

/* --- backup-timers.c --- */

/* What the nodes' timers tell each other. */
typedef struct {
    int64_t began_us;
    int64_t since_us; /* runs before this belong to an earlier round */
    int64_t deadline; /* by then, simultaneous runs have announced themselves */
} qm_timer_run;

/* Announces that this node backs up @resources. */
qm_timer_run qm__timer_announce(const qm_op_context *ctx, GStrv resources);
/* Removes those from @refs (qm_vm_ref) that a node has announced. */
void qm__timer_drop_covered(const qm_op_context *ctx, const qm_timer_run *run,
                            GPtrArray *refs);

#endif
