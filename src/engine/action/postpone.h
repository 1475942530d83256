/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_POSTPONE_H
#define QM_POSTPONE_H

/*
 * A stop that cannot be completed while its storage is unreachable or full,
 * or libvirt does not answer, or that would hold up a failover.
 */
#include "engine/engine.h"

/* Waits while the engine is patient.  False: the stop is postponed, and has to
 * fail. */
bool qm__stop_await_server(qm_engine *e, GError **error);
/* The same for gated disks, before the engine is opened. */
bool qm__stop_await_disks(qm_engine *e, GError **error);
/* Has it waited long enough for a libvirt that still does not answer? */
bool qm__stop_lacks_libvirt(qm_engine *e);
/* True: the stop has to fail, and @why is replaced. */
bool qm__stop_postpone_for_failover(qm_engine *e, GError **why);
/* The same, a few times at most.  For qm_job_state.postpone. */
bool qm__stop_give_way(qm_engine *e, GError **why);
/* After a save has failed with @error: postpones the stop if a file system is
 * full, or else waits for space.  True: save again. */
bool qm__stop_await_space(qm_engine *e, GError **error);
/* Before a guest is ended without being saved.  False: postponed. */
bool qm__stop_may_lose_memory(qm_engine *e, GError **error);
/* The same for a guest that has arrived directly, while its source's commit
 * hangs. */
bool qm__stop_may_drop_arrival(qm_engine *e, GError **error);
/* Postpones a stop that has failed with @error, if an outage explains that.
 * Always false. */
bool qm__stop_failed(qm_engine *e, GError **error);

/* The resources whose stop was postponed on this node. */
GStrv qm__postponed_stops(void);
/* Has the cause ended? */
bool qm__postponed_stop_is_ready(const char *resource);
/* Lets Pacemaker try again once that can succeed, and later removes the hold.
 * @ret_retried: it did the first; NULL: do only the second. */
bool qm__postponed_stop_poll(const char *resource, int64_t deadline,
                             bool *ret_retried, GError **error);

#endif
