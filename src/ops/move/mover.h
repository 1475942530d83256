/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_MOVER_H
#define QM_OPS_MOVER_H

/*
 * The state of one VM's move within a batch.
 */
#include "boot-watch.h"
#include "move.h"
#include "ops/registry.h"
#include "ops/lookup/vault-access.h"
#include "pacemaker/cluster.h"
#include "stall-watch.h"

typedef enum {
    QM_STAGE_QUEUED,
    QM_STAGE_BLIND, /* its vault shows no progress here: it goes last, alone */
    QM_STAGE_PRECOPY,
    QM_STAGE_READY,    /* for the next wave */
    QM_STAGE_FOLLOWED, /* it is up to Pacemaker, or was cancelled */
    QM_STAGE_ENDED,
} qm_move_stage;

typedef struct {
    const qm_op_context *ctx;
    const qm_move_request *request;
    qm_move_result *result;
    GError *error;
    qm_move_stage stage;
    qm_op_entry *entry;
    qm_vm_ref *target;   /* resource and vault */
    GPtrArray *carriers; /* the storage resources that move with it */
    qm_cluster *cluster; /* these three belong to the batch */
    qm_peer *peer;
    GArray *moves;
    qm_boot_watch boots;
    qm_stall_watch stall;
    GPtrArray *effects; /* as simulated; NULL: it is a plain migration */
    qm_job job;         /* identifies the migration in messages */
    int64_t began, deadline;
    int64_t ready_at;
    int64_t begin_by; /* the pre-copy or migration starts by then, or never */
    int64_t check_at; /* whether Pacemaker still means to migrate it */
    int64_t healthy_until; /* its file server need not be checked again */
    int64_t watch_until; /* once it is cancelled, for Pacemaker's own attempt */
    bool constrained;    /* our location constraint may exist */
    const char *cancelled; /* the reason; NULL: not cancelled */
    bool mode_set;         /* the source node has the mode attribute */
    bool precopied;        /* it has little left to copy */
    bool done;             /* the destination has reported success */
    bool single;           /* it is the only one of its batch */
    bool tied;             /* other resources move, too */
    bool idle;             /* Pacemaker has become idle since the move */
} qm_mover;

void qm__mover_notify(const qm_mover *v, const char *format, ...)
    G_GNUC_PRINTF(2, 3);
/* What its two sides have reported; NULL: nothing. */
qm_migration *qm__mover_reports(const qm_mover *v);

/* Asks the source for a pre-copy, if one is possible. */
bool qm__mover_begin(qm_mover *v, GError **error);
/* Has a report arrived for which qm__mover_step() should not wait? */
bool qm__mover_has_news(const qm_mover *v);
/* Acts on reports, deadlines and interrupts.  False: the move has failed. */
bool qm__mover_step(qm_mover *v, GError **error);
/* Right before its constraint is added. */
bool qm__mover_hand_over(qm_mover *v, GError **error);
/* Asks Pacemaker where it is.  Sets the result's outcome once that is known. */
bool qm__mover_poll(qm_mover *v, GError **error);
void qm__mover_cancel(qm_mover *v, const char *why);
/* Cleans up, except for the constraint of a VM that has arrived, and reports
 * the result. */
void qm__mover_end(qm_mover *v);

#endif
