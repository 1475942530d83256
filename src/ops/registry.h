/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_REGISTRY_H
#define QM_OPS_REGISTRY_H

/*
 * The operations in progress, for quickmig jobs.  Each has a locked file in
 * RUN/ops, so its entry ends with its process.  The reporters copy the entries
 * to the other nodes.
 */

#include <stdbool.h>
#include <stdint.h>
#include <glib.h>

typedef struct qm_op_entry qm_op_entry;

/* @subject: the VM, node or vault as the user named it; may be NULL.  Returns
 * NULL if the entry cannot be written, which must not stop the operation. */
qm_op_entry *qm__op_register(const char *operation, const char *subject);
void qm__op_unregister(qm_op_entry *entry);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_op_entry, qm__op_unregister)

/* Of this process's entries.  Safe in any thread. */
void qm__op_show_progress(const char *text);
bool qm__op_cancel_requested(void);
/* Does nothing unless the operation @id runs on this node. */
void qm__op_request_cancel(const char *id);
/* The detail of the QM_EV_CANCEL with which an operation confirms that. */
#define QM_CANCEL_ACCEPTED "accepted"

typedef struct {
    char *id;
    char *node;
    bool local;
    char *progress;  /* NULL: none */
    char *operation; /* the command's name: "drain", "vault edit" */
    char *subject;   /* NULL: none */
    int pid;
    int64_t since_us; /* wall clock */
} qm_running_op;

/* GArray of this node's qm_running_op, oldest first. */
GArray *qm__ops_running(void);
/* The same with those of the other nodes. */
GArray *qm__ops_of_cluster(void);
/* This node's as text, which the caller frees; and another node's. */
char *qm__ops_export(void);
void qm__ops_import(const char *node, const char *text);
/* A non-blocking inotify descriptor that becomes readable when that list may
 * have changed, or -1. */
int qm__ops_watch(void);

#endif
