/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OUTAGE_GUEST_EVENTS_H
#define QM_OUTAGE_GUEST_EVENTS_H

/*
 * The events that only the agent sees for certain: a guest has lost its memory
 * although nobody asked for that, or is booted.
 */
#include "engine/engine.h"
#include "events/event.h"

/* The event for writing @d over @before; QM_EV_UNKNOWN: none.  The cause of an
 * OFF record gets a mark, from which the next boot repeats that event. */
qm_ev_type
qm__engine_mark_outage(qm_engine *e, const qm_record *before, qm_decision *d);
/* After that write. */
void
qm__engine_record_end(qm_engine *e, const qm_record *before, qm_ev_type outage);
void qm__engine_record_boot(const qm_engine *e);
/* By the process that has resumed a migrated guest. */
void qm__engine_record_arrival(qm_engine *e);
void qm__engine_record_failed_migration(const qm_engine *e, const char *target,
                                        const GError *why);

/* The record of that @generation stays RUNNING, although the guest was stopped.
 */
void qm__engine_record_blind_stop(qm_engine *e, uint64_t generation);
/* The guest was asked to shut down, and may do so after this action. */
void qm__engine_expect_shutdown(const qm_engine *e);
/* Between two attempts of a stop: if the guest has ended as it was asked to,
 * that is no outage, even if its node fails before the record says OFF. */
void qm__guest_record_late_shutdown(const char *resource);

#endif
