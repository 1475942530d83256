/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_AWAY_H
#define QM_CLI_AWAY_H

/*
 * Vaults in file systems that one node has at a time: on the others nobody can
 * read them, and Pacemaker's word has to do.
 */
#include "ops/op.h"
#include "pacemaker/carrier.h"

typedef struct {
    char *carrier; /* the resource that brings its file system */
    char *mount;   /* where that is mounted */
    char *node;    /* that has it now; NULL: none */
    char *runs_on; /* where Pacemaker has the VM; NULL: nowhere, or not known */
    bool known;    /* the latter is */
} cli_away;

/* @vault: a directory.  NULL: it is here, or no such vault, or there is no
 * cluster to ask.  @resource: the VM's; may be NULL. */
cli_away *cli_away_find(const qm_op_context *ctx, const char *resource,
                        const char *vault);
/* The pure part: @monitor as crm_mon prints it; NULL: it does not. */
cli_away *cli_away_read(const qm_carrier *missing, const char *resource,
                        const char *monitor);
void cli_away_free(cli_away *away);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(cli_away, cli_away_free)

/* REFUSED, with where it is, if it is away: whatever lies below the mount point
 * is not it, and nothing belongs there. */
bool
cli_away_check(const qm_op_context *ctx, const char *vault, GError **error);

/* All storage that the cluster moves; NULL: it does not answer. */
GPtrArray *cli_carriers(const qm_op_context *ctx);
/* The storage that @resource moves with; GPtrArray of qm_carrier, empty: none.
 */
bool cli_carriers_of(const qm_op_context *ctx, const char *resource,
                     GPtrArray **ret, GError **error);

#endif
