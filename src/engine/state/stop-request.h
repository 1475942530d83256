/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_STOP_REQUEST_H
#define QM_STOP_REQUEST_H

/*
 * Who wants a stop.  Pacemaker does not tell its agents, so the CIB has to.
 *
 * A request of "quickmig shutdown", "poweroff" or "reboot" overrides
 * stop_action for one stop.  It is a meta attribute of the resource:
 * "ACTION:GENERATION:EXPIRY", the last in seconds since 1970.  That of
 * "quickmig stop" is only "keep".  It overrides nothing, and distinguishes that
 * command from "crm resource stop".  It does not expire: the stop may be
 * postponed for hours, and the nodes' clocks may differ.
 */
#include "engine/job-state.h"
#include "pacemaker/edit/temporary.h"

/* The attribute's value; the caller frees. */
char *qm__stop_request_new(qm_stop action, uint64_t generation, int64_t now_s);
/* false: @cib has no valid request for this run of @resource.  Pure. */
bool
qm__stop_request_find(const qm_cib *cib, const char *resource,
                      uint64_t generation, int64_t now_s, qm_stop *ret_action);
/* Reads the CIB.  true: there is a request for e->record's generation, and
 * e->params.stop_action is set to it. */
bool qm__stop_request_apply(qm_engine *e);
/* A stop gets the parameters of the last reload.  If the CIB has a less harmful
 * stop_action by now, sets e->params.stop_action to that. */
void qm__stop_action_refresh(qm_engine *e);

/* True while a node may run release 0.5.0.  Its quickmig stop promises a save,
 * and cannot be distinguished from crm resource stop. */
bool qm__stop_always_saves(int64_t deadline);
/* Reads the CIB, once for each stop. */
qm_stop_cause qm__stop_cause(qm_engine *e);
/* Does stop_action=auto try a shutdown first? */
bool qm__stop_prefers_shutdown(qm_engine *e);
/* Asks Pacemaker's scheduler if the cause does not tell.  False: it starts the
 * VM again right after this stop.  @ret_start_time: the timeout of that start,
 * µs. */
bool qm__stop_may_last(qm_engine *e, int64_t *ret_start_time);

/* If Pacemaker chooses another destination during a migration, it stops the VM
 * on the first one, where a worker may have resumed the guest already.  This
 * note exists until Pacemaker knows that the guest runs here. */
#define QM_NOTE_ARRIVING "arriving"
/* Its text if the QEMU here is the guest's only copy after the commit. */
#define QM_ARRIVING_WITHOUT_IMAGE "without image"
/* Makes such a stop a save, unless the VM is to stay stopped. */
void qm__stop_keep_arrival(qm_engine *e);

#endif
