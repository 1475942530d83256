/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_STOP_REQUEST_H
#define QM_STOP_REQUEST_H

/*
 * A request of "quickmig shutdown", "poweroff" or "reboot", which overrides
 * stop_action for one stop.  It is a meta attribute of the resource:
 * "ACTION:GENERATION:EXPIRY", the last in seconds since 1970.
 */
#include "engine/engine.h"
#include "pacemaker/model/cib-model.h"

#define QM_STOP_REQUEST "quickmig-stop"

/* The attribute's value; the caller frees. */
char *qm__stop_request_new(qm_stop action, uint64_t generation, int64_t now_s);
/* false: @cib has no valid request for this run of @resource.  Pure. */
bool
qm__stop_request_find(const qm_cib *cib, const char *resource,
                      uint64_t generation, int64_t now_s, qm_stop *ret_action);
/* Reads the CIB.  true: there is a request for e->record's generation, and
 * e->params.stop_action is set to it. */
bool qm__stop_request_apply(qm_engine *e);

/* If Pacemaker chooses another destination during a migration, it stops the VM
 * on the first one, where a worker may have resumed the guest already.  This
 * note exists until Pacemaker knows that the guest runs here. */
#define QM_NOTE_ARRIVING "arriving"
/* Makes such a stop a save, unless the VM is to stay stopped. */
void qm__stop_keep_arrival(qm_engine *e);

#endif
