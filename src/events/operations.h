/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_EVENTS_OPERATIONS_H
#define QM_EVENTS_OPERATIONS_H

/*
 * The operations in progress.  Each has a locked file in RUN/ops, so its entry
 * ends with its process.  The reporters copy the entries to the other nodes.
 */
#include <stdint.h>
#include <glib.h>

typedef struct {
    char *id;
    char *node;
    bool local;
    char *progress; /* NULL: none */
    /* NULL, or bytes a second and the migrations that share them, separated by
     * spaces: RESOURCE..., from=NODE or to=NODE */
    char *limit;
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

/* --- for src/ops/registry.c --- */

#define QM_OP_FILE_PROGRESS ".progress-"
#define QM_OP_FILE_CANCEL   ".cancel-"
#define QM_OP_FILE_LIMIT    ".limit-"

/* The caller frees these two.  @entry: its ID or path. */
char *qm__ops_directory(void);
char *qm__op_file(const char *prefix, const char *entry);
bool qm__ops_prepare(const char *dir);
/* With its hidden files.  If that fails, the next listing does it. */
void qm__op_remove(const char *path);

#endif
