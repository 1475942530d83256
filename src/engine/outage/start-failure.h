/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OUTAGE_START_FAILURE_H
#define QM_OUTAGE_START_FAILURE_H

/*
 * Starts that fail because the VM's storage is unreachable.  quickmigd retries
 * them when it is back; see storage-wait.h.
 */
#include "engine/engine.h"

/* Before a start opens the engine. */
void qm__engine_start_begins(qm_engine *e);
/* After it.  @failure: NULL: it succeeded. */
void qm__engine_start_ended(qm_engine *e, const GError *failure);
/* Has it failed for its storage a moment ago, and left no QEMU? */
bool qm__start_has_just_failed(const qm_engine *e);
/* A stop has ended an interrupted start without its vault. */
void qm__engine_start_unsettled(qm_engine *e);

/* Reads from the vault and from each disk of an open engine; takes no lock or
 * reservation.  @ret_version changes whenever a disk file does. */
bool
qm__engine_reach_storage(qm_engine *e, uint64_t *ret_version, GError **error);
/* After that: would the storage that fences QEMU's own connections reject the
 * owner's writes after a takeover? */
bool qm__engine_can_fence_owner(qm_engine *e, GError **error);

#endif
