/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_ARRIVAL_H
#define QM_CLI_ARRIVAL_H

/*
 * Where a VM has come to rest: only what Pacemaker and the vault both say
 * counts.
 */
#include "ops/op.h"
#include "reach.h"

typedef struct {
    char *node;   /* it runs there, and nothing goes on; NULL: not so */
    bool nowhere; /* nothing goes on, and it does not run */
} cli_arrival;

/* One look.  REFUSED: Pacemaker has given it up (blocked). */
bool cli_arrival_look(const qm_op_context *ctx, const cli_target *target,
                      cli_arrival *ret, GError **error);
void cli_arrival_clear(cli_arrival *arrival);

/* Does the vault say that the VM runs on @node?  REFUSED: what it says. */
bool cli_arrival_confirm(const qm_op_context *ctx, const cli_target *target,
                         const char *node, GError **error);

/* Would other constraints move it off @node once the move's constraint is
 * removed?  False if unknown. */
bool qm__arrival_would_leave(const char *resource, const char *node);

#endif
