/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CLI_OUTLOOK_H
#define QM_CLI_OUTLOOK_H

/*
 * What can be said of a VM's moves before they are made: from what the nodes
 * have told (src/hints/told.h), from its vault, and from its last moves.
 */
#include "ops/op.h"
#include "pacemaker/carrier.h"
#include "domain/needs.h"
#include "rating/spread.h"
#include "look.h"
#include "hints/told.h"

typedef struct {
    qm_told *told;
    qm_rating_rules rules;
    /* of one VM; NULL and 0: none was asked for */
    cli_target *target;
    qm_vault_info info;
    qm_record record;
    qm_needs *needs;
    GStrv displays; /* addresses of one host that they listen on */
    char *bound;    /* why it cannot leave the node @bound_to; NULL: it can */
    char *bound_to;
    char *mode;        /* the resource's; NULL: not set */
    const char *where; /* node that it runs on; NULL: none */
    char *next;        /* node that a move takes if none is named; NULL: none */
    uint64_t bytes;    /* of its last image; 0: none yet */
    uint64_t rate;     /* at which that was written, bytes/s */
    uint64_t pause_us; /* of its last move; 0: none yet */
    uint64_t save_pause_us; /* what its last save had of that */
    uint64_t restore_us;    /* that its last restore took */
    GPtrArray *steps; /* qm_carrier_step: storage that moves with it; or NULL */
} cli_outlook;

/* @vm NULL: of the nodes alone. */
bool cli_outlook_read(const qm_op_context *ctx, const char *vm,
                      cli_outlook *ret, GError **error);
void cli_outlook_clear(cli_outlook *outlook);

/* The cluster as it is. */
bool cli_spread_read(const qm_op_context *ctx, qm_spread **ret, GError **error);
/* The node that @resource is moved to when nobody names one; NULL: no other may
 * have it. */
bool cli_next_node(const qm_op_context *ctx, const char *resource,
                   char **ret_node, GError **error);

/* What a node told; NULL: nothing; the caller frees. */
qm_node_facts *cli_outlook_facts(const cli_outlook *outlook, const char *node);
/* How @node suits the VM (or any, where none was asked for), by those facts. */
void cli_outlook_rate(const cli_outlook *outlook, const char *node,
                      const qm_node_facts *facts, qm_rating *ret);
/* Why it should not run on @node, NULL: it may, or nobody knows better.
 * @ret_doubt: it might all the same. */
const char *cli_outlook_obstacle(const cli_outlook *outlook, const char *node,
                                 bool *ret_doubt);

/* What a move would be, as far as it was measured. */
typedef struct {
    bool quick;     /* its memory is copied once */
    uint64_t bytes; /* of the image */
    uint64_t rate;  /* bytes/s */
    enum {
        CLI_FROM_NOTHING,
        CLI_FROM_LAST,
        CLI_FROM_NODES
    } from; /* the rate */
    uint64_t took_us, pause_us;
    /* Parts of the pause, when it moves with its storage; else 0. */
    uint64_t save_us, storage_us, restore_us;
} cli_forecast;

/* To @node: by the rates that both nodes told, else by the VM's last move. */
void cli_outlook_forecast(const cli_outlook *outlook, const char *node,
                          cli_forecast *ret);

#endif
