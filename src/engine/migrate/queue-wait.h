/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_MIGRATE_QUEUE_WAIT_H
#define QM_MIGRATE_QUEUE_WAIT_H

/*
 * When this VM's memory may be copied; see migrate/queue.h.
 */
#include "engine/engine.h"

/* Waits for it, for a copy of @bytes that has to be done by @deadline.
 * BUSY, and e->job.late: it would come too late.  Other errors are those of
 * qm__job_wait(). */
bool qm__engine_take_turn(qm_engine *e, uint64_t bytes, int64_t deadline,
                          GError **error);
/* The copy is over: somebody else's turn. */
void qm__engine_end_turn(qm_engine *e);

#endif
