/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef GATE_SESSION_H
#define GATE_SESSION_H

/*
 * Logging in and acquiring, on a helper thread: one attempt is one job.  The
 * session belongs to the job from start to finish, to the loop afterwards.
 */
#include "storage/scsi/reservation.h"
#include "keeper.h"

typedef struct session_job session_job;

typedef struct {
    bool acquire;         /* take the reservation too */
    bool need_quorum;     /* only while this node is quorate */
    uint64_t generation;  /* acquire: which the record must have */
    qm_lun *lun;          /* session to go on with; NULL: log in */
    uint32_t isid;        /* of the gate's lock on the LUN */
    qm_lun_info expected; /* the LUN as it was; size 0: not known yet */
    char *avoid;          /* the way that has failed; NULL: none.  The job's */
    int64_t deadline;
} session_order;

typedef struct {
    bool acquired;
    qm_lun *lun;   /* NULL when it failed */
    uint64_t key;  /* acquired: own reservation key */
    bool unfenced; /* acquired: without a reservation, as was allowed */
    GError *error; /* why it failed */
} session_result;

/* @done: eventfd that is written to at the end.  @settings and @k must outlive
 * it. */
session_job *session_start(const gate_settings *settings, keeper *k,
                           const session_order *order, int done);
/* Waits for the end (at once after @done) and frees the job. */
void session_finish(session_job *job, session_result *ret_result);

#endif
