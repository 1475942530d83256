/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_OLD_NODES_H
#define QM_OPS_OLD_NODES_H

/*
 * Nodes with an earlier release.  Their agent exits with 6 for a parameter that
 * it rejects, and Pacemaker then stops the VM on all nodes.
 */
#include "config/params.h"
#include "pacemaker/model/cib-model.h"

/* REFUSED: a node is known to reject this value.  Only nodes that run quickmigd
 * publish their release.  @resource: nodes that never probe it do not count. */
bool qm__old_nodes_accept(const qm_cib *cib, const char *resource,
                          const char *name, const char *value, GError **error);
/* The same for all of @config. */
bool qm__old_nodes_accept_all(const qm_cib *cib, const char *resource,
                              const qm_config *config, GError **error);
/* A node whose agent has exited with 6 for @resource; or NULL.  The caller
 * frees. */
char *qm__old_node_vetoing(const qm_cib *cib, const char *resource);

#endif
