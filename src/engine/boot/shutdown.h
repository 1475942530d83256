/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_GUEST_SHUTDOWN_H
#define QM_GUEST_SHUTDOWN_H

/*
 * The guest's own shutdown, where it is not saved.
 */
#include "engine/engine-private.h"

/* Asks the guest, and waits for its end; see qm__vm_shutdown().  TIMEOUT: its
 * time, shutdown_timeout, is over.  REFUSED: it cannot run.  CANCELLED:
 * quickmig poweroff has overtaken it, this node has asked to be fenced, or,
 * with @yield, a failover waits for this stop. */
bool qm__engine_ask_off(qm_engine *e, const uint8_t *uuid, bool yield,
                        GError **error);
/* The same, but a guest that has not ended by @until is given up on sooner. */
bool qm__engine_ask_off_until(qm_engine *e, const uint8_t *uuid, bool yield,
                              int64_t until, GError **error);
/* How long a save of so many @bytes should take.  @rate: bytes/s; 0: not
 * known. */
int64_t qm__engine_save_time(uint64_t bytes, uint64_t rate);
/* Deadline of a save of so many @bytes, after which the guest may still have to
 * shut down. */
int64_t
qm__engine_save_until(const qm_engine *e, uint64_t bytes, uint64_t rate);

#endif
