/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_NODE_FAILURES_H
#define QM_OPS_NODE_FAILURES_H

/*
 * The failed actions of a VM that is down, by node.
 */
#include <quickmig/vault.h>

typedef struct {
    char *node;
    char *action;      /* "start" */
    char *reason;      /* never NULL */
    bool past;         /* only the vault remembers it */
    uint64_t sequence; /* of its history entry */
} qm_node_failure;

qm_node_failure *
qm__node_failure_new(const char *node, const char *action, const char *reason);
void qm__node_failure_free(gpointer data);
bool qm__failures_have_node(const GPtrArray *failures, const char *node);
/* Each node's last failed start since the VM was stopped or saved, from its
 * history (qm_history, oldest first).  Pure. */
GPtrArray *qm__failures_read(const GArray *entries);

#endif
