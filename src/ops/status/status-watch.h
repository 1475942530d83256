/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_STATUS_WATCH_H
#define QM_OPS_STATUS_WATCH_H

/*
 * Follows the state of the cluster's VMs.
 */
#include "status.h"

/* Valid during the callback. */
typedef struct {
    const GError *error;  /* the cluster stopped answering; the rest is empty */
    bool recovered;       /* the first update after an error */
    qm_status_result all; /* every VM that has been read */
    GArray *touched;      /* guint: those of @all that may have changed */
    const GPtrArray *removed;    /* char *: resources that are gone */
    const qm_snapshot *snapshot; /* NULL: only gates have changed */
} qm_status_update;

typedef struct {
    const char *vault; /* as for qm__op_status() */
    char **names;
    int hangup_fd; /* the watch ends when it loses its reader; -1: none */
    void (*update)(void *opaque, const qm_status_update *update);
    void *opaque;
} qm_status_watch_request;

/* Runs until it is cancelled or hung up on.  Once per process. */
bool
qm__op_watch_status(const qm_op_context *ctx,
                    const qm_status_watch_request *request, GError **error);

#endif
