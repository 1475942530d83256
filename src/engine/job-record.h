/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_JOB_RECORD_H
#define QM_JOB_RECORD_H

/*
 * Who works on a VM on this node, and what is asked of it.  Each slot has a
 * lock.  A job that others may interrupt also has a record, with a heartbeat.
 * It ends early in two ways: on request, or by a kill.  No daemon is needed.
 */
#include <sys/types.h>
#include <quickmig/error.h>
#include <quickmig/record.h>
#include "job-table.h"

/* The caller frees.  The lock's path, and its holder as qm__lock_holder() has
 * it, or 0 if that is unknown. */
char *qm__slot_path(const uint8_t *uuid, qm_slot slot);
pid_t qm__slot_holder(const uint8_t *uuid, qm_slot slot);

/* --- the job's side, under its slot's lock ------------------------------- */

/* What a pre-copy is for.  @secret: image_secret, or NULL.  The caller frees.
 */
char *qm__job_purpose(const char *target, const char *secret);
/* @purpose may be NULL. */
bool qm__job_register(const uint8_t *uuid, qm_job_kind kind,
                      const char *purpose, GError **error);
void qm__job_unregister(const uint8_t *uuid, qm_slot slot);

/* The job in QM_SLOT_GUEST is alive now, whatever it has said before. */
void qm__job_alive(const uint8_t *uuid);
/* The same, and its silence means nothing for @time µs. */
void qm__job_busy(const uint8_t *uuid, int64_t time);
/* From now on it counts as silent. */
void qm__job_expendable(const uint8_t *uuid);
/* For any loop: qm__job_alive() if this process has such a job, and is neither
 * busy nor expendable. */
void qm__job_heartbeat(void);

/* Is it asked to finish or to yield?  @ret_deadline may be NULL; it is
 * monotonic, and 0 if the request has none. */
bool qm__job_is_asked(const uint8_t *uuid, qm_slot slot, int64_t *ret_deadline);

/* --- the others' side ---------------------------------------------------- */

/* Is there a record in QM_SLOT_GUEST?  Its job may have died since. */
bool qm__job_is_recorded(const uint8_t *uuid);
/* Does such a job have its slot now? */
bool qm__job_runs(const uint8_t *uuid, qm_job_kind kind);

typedef struct {
    qm_newcomer who;
    const char *purpose; /* of a migration; NULL: none */
    int64_t deadline;    /* for a job that is asked to finish */
    int64_t silence;     /* after which a job no longer counts as alive */
} qm_contender;

/* Applies the table's rule to the job in @slot, once, and returns what it has
 * done: QM_RULE_KILL, QM_RULE_FINISH, QM_RULE_YIELD, QM_RULE_REFUSE, or else
 * QM_RULE_WAIT.  A kill waits 2 s at most for the process to end. */
qm_job_rule
qm__job_contend(const uint8_t *uuid, qm_slot slot, const qm_contender *c);
/* For one that has not yielded in time.  True: there was one. */
bool qm__job_kill(const uint8_t *uuid, qm_slot slot);

#endif
