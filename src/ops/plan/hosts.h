/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_HOSTS_H
#define QM_OPS_HOSTS_H

/*
 * The nodes' suitability for a VM, and their capacity.
 */
#include "forecast.h"
#include "ops/cluster/cluster-state.h"

typedef struct {
    const char *node;
    qm_node_facts *facts; /* NULL: it has published none */
    qm_rating rating;
    char *obstacle; /* why the VM cannot run there; or NULL */
    bool doubt;     /* that is only a warning */
    bool here, online;
    bool next;         /* the default destination */
    uint64_t pause_us; /* expected downtime of a migration; 0: none */
    /* The rest is set only for a VM that is a cluster resource. */
    const qm_rehearsal *rehearsal; /* NULL on its own node */
    bool can_move, can_force;      /* without, or only with --force */
    bool can_fail_over;            /* or be started, if it is stopped */
    GPtrArray *effects;            /* qm_effect: of a move; may be NULL */
    bool reboot;                   /* a move there reboots the guest */
    char *no_failover; /* why not; NULL: it can, or was not simulated */
    GError *error;     /* used while it is simulated */
} qm_node_rating;

typedef struct {
    qm_move_survey survey;
    GArray *nodes;     /* qm_node_rating, best first */
    char *failover;    /* the node that Pacemaker would pick; NULL: none */
    char *no_failover; /* why not */
} qm_hosts_result;

/* @vm NULL: for any VM.  Zero @ret before the call, and clear it even on
 * failure. */
bool qm__op_hosts(const qm_op_context *ctx, const char *vm,
                  qm_hosts_result *ret, GError **error);
void qm__hosts_result_clear(qm_hosts_result *result);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_hosts_result, qm__hosts_result_clear)

/* With the failure of each node.  Clear @ret even on failure. */
bool
qm__op_capacity(const qm_op_context *ctx, qm_snapshot *ret, GError **error);

#endif
