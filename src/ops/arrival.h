/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_ARRIVAL_H
#define QM_OPS_ARRIVAL_H

/*
 * Where a VM has come to rest: only what Pacemaker and the vault both say
 * counts.
 */
#include "op.h"
#include "vault-access.h"

typedef struct {
    char *node;   /* it runs there, and nothing goes on; NULL: not so */
    bool nowhere; /* nothing goes on, and it does not run */
} qm_arrival;

/* One look.  REFUSED: Pacemaker has given it up (blocked). */
bool qm__arrival_poll(const qm_op_context *ctx, const qm_vm_ref *target,
                      qm_arrival *ret, GError **error);
void qm__arrival_clear(qm_arrival *arrival);

/* Does the vault say that the VM runs on @node?  REFUSED: what it says. */
bool qm__arrival_confirm(const qm_op_context *ctx, const qm_vm_ref *target,
                         const char *node, GError **error);

/* Would other constraints move it off @node once the move's constraint is
 * removed?  False if unknown. */
bool qm__arrival_would_leave(const char *resource, const char *node);

#endif
