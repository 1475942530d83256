/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_LOOK_H
#define QM_CLI_LOOK_H

/*
 * Everything there is to see of a VM: its vault and its gates on this node.
 */
#include "away.h"
#include "domain/domxml.h"
#include "engine/gate-client.h"
#include "ops/op.h"
#include "outage.h"
#include "reach.h"
#include "vault/source-note.h"

typedef struct {
    char *disk;
    bool runs; /* a gate for it runs on this node */
    qm_gate_status status;
} cli_gate;

typedef struct {
    cli_target *target;
    qm_vault_info info;
    qm_record record;
    GPtrArray *gates;       /* cli_gate, one for each disk that has one */
    unsigned ungated_disks; /* protected by fencing only */
    GPtrArray *reserved;    /* char *: disks that the host has attached, and its
                               owner has reserved, as far as is seen here */
    qm_domxml *dom;         /* the vault's domain XML */
    GStrv files;            /* disks that are files or devices; NULL */
    GPtrArray *failures;    /* cli_failure, from its history; NULL: none */
    qm_source_note *sources; /* disks that are not as that says */
    GError *error;           /* the vault cannot be read; the rest is empty */
    cli_away *away;          /* it is another node's now: that is why; NULL */
} cli_look;

/* Takes @target. */
cli_look *cli_look_new(cli_target *target);
void cli_look_free(cli_look *look);
/* Asks this node's gates again, and no vault.  Are they as before? */
bool cli_look_at_gates(cli_look *look);
/* Reads several vaults, some at a time, so that dead ones cost little. */
void cli_look_all(const qm_op_context *ctx, GPtrArray *looks);

/* A domain XML's disks that are files or devices of this host; NULL. */
GStrv cli_list_files(const char *xml);

/* The one that @what names: address, resource id or VM name.  NOT_FOUND. */
bool cli_find_target(const qm_op_context *ctx, const char *what,
                     cli_target **ret, GError **error);

/* Warns, with the reason, if the VM was booted instead of resumed since its
 * record had this @sequence. */
void cli_warn_cold_boot(const qm_op_context *ctx, const cli_target *target,
                        uint64_t sequence);

#endif
