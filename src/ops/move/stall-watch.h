/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_STALL_WATCH_H
#define QM_OPS_STALL_WATCH_H

/*
 * Finds the file server that keeps a migration from making progress.
 */
#include "ops/lookup/migrations.h"
#include "ops/lookup/vault-access.h"

/* Starts zeroed. */
typedef struct {
    uint64_t bytes;
    int64_t advanced_at; /* when that last changed */
    int64_t check_at;
    bool reported;
} qm_stall_watch;

/* Call it regularly.  Returns the cause once per stall, else NULL; the caller
 * frees.  Only a stalled migration costs requests. */
char *qm__stall_watch_check(qm_stall_watch *w, const qm_op_context *ctx,
                            const qm_vm_ref *vm, const qm_migration *m);
/* Has the copy advanced lately, as of the last check?  @m may be NULL. */
bool qm__stall_watch_is_copying(const qm_stall_watch *w, const qm_migration *m);

#endif
