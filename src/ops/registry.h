/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_REGISTRY_H
#define QM_OPS_REGISTRY_H

/*
 * Adds this process's operations to those that quickmig jobs lists.
 */
#include "events/operations.h"

typedef struct qm_op_entry qm_op_entry;

/* @subject: the VM, node or vault as the user named it; may be NULL.  Returns
 * NULL if the entry cannot be written, which must not stop the operation. */
qm_op_entry *qm__op_register(const char *operation, const char *subject);
void qm__op_unregister(qm_op_entry *entry);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_op_entry, qm__op_unregister)

/* Until it ends, the migrations of @scope (see qm_running_op) share @bandwidth
 * bytes a second on each source node.  0: no limit. */
bool qm__op_limit(const qm_op_entry *entry, uint64_t bandwidth,
                  const char *scope, GError **error);

/* Of this process's entries.  Safe in any thread. */
void qm__op_show_progress(const char *text);
bool qm__op_cancel_requested(void);
/* Does nothing unless the operation @id runs on this node. */
void qm__op_request_cancel(const char *id);
/* The detail of the QM_EV_CANCEL with which an operation confirms that. */
#define QM_CANCEL_ACCEPTED "accepted"

#endif
