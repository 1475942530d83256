/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_REGISTRY_H
#define QM_OPS_REGISTRY_H

/*
 * The operations in progress on this node, for quickmig jobs.  Each has a
 * locked file in RUN/ops, so its entry ends with its process.
 */

#include <stdint.h>
#include <glib.h>

typedef struct qm_op_entry qm_op_entry;

/* @subject: the VM, node or vault as the user named it; may be NULL.  Returns
 * NULL if the entry cannot be written, which must not stop the operation. */
qm_op_entry *qm__op_register(const char *operation, const char *subject);
void qm__op_unregister(qm_op_entry *entry);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_op_entry, qm__op_unregister)

typedef struct {
    char *operation; /* the command's name: "drain", "vault edit" */
    char *subject;   /* NULL: none */
    int pid;
    int64_t since_us; /* wall clock */
} qm_running_op;

/* GArray of qm_running_op, oldest first. */
GArray *qm__ops_running(void);
/* A non-blocking inotify descriptor that becomes readable when that list may
 * have changed, or -1. */
int qm__ops_watch(void);

#endif
