/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef CLI_ON_NODE_H
#define CLI_ON_NODE_H

/*
 * A VM that runs on this node, or is off: what the commands for its disks
 * share.
 */
#include "ops/op.h"
#include "pacemaker/cib.h"
#include "reach.h"
#include "engine/engine.h"

typedef struct {
    const qm_op_context *ctx;
    cli_target *target;
    qm_vault *vault; /* for a look; closed before it is written */
    qm_vault_info info;
    qm_record record;
    char *xml;
    qm_node self;
    qm_given *given; /* the resource's parameters */
} cli_on_node;

/* Finds the VM that is named first.  REFUSED: it is elsewhere. */
bool cli_on_node_look(cli_on_node *j, const char *vm, GError **error);
/* The engine has its own view of the VM, from the beginning, and under the VM's
 * lock.  @e is to be closed in any case. */
bool cli_on_node_engine(cli_on_node *j, qm_engine *e, GError **error);
void cli_on_node_clear(cli_on_node *j);

#endif
