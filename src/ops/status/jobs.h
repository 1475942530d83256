/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_JOBS_H
#define QM_OPS_JOBS_H

/*
 * The migrations and operations in progress in the cluster.
 */
#include "ops/lookup/migrations.h"
#include "ops/op.h"
#include "ops/registry.h"

/* Valid during the callback. */
typedef struct {
    GArray *migrations; /* qm_migration; one that has ended appears once */
    GArray *operations; /* qm_running_op */
} qm_jobs;

typedef enum {
    QM_JOBS_ONCE,
    QM_JOBS_UNTIL_DONE, /* until no migration is left */
    QM_JOBS_WATCH,      /* until it is cancelled or hung up on */
} qm_jobs_mode;

typedef struct {
    char **names; /* VMs, resources and nodes; empty: all */
    qm_jobs_mode mode;
    int hangup_fd; /* a watch ends when it loses its reader; -1: none */
    /* Returns whether that was news: then the next call is delayed a little. */
    bool (*update)(void *opaque, const qm_jobs *jobs);
    void *opaque;
} qm_jobs_request;

bool qm__op_jobs(const qm_op_context *ctx, const qm_jobs_request *request,
                 GError **error);

#endif
