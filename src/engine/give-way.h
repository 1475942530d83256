/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ENGINE_GIVE_WAY_H
#define QM_ENGINE_GIVE_WAY_H

/*
 * Pacemaker recovers nothing while an action runs, so long actions end early
 * for a failover.  Both functions are cheap enough for any loop.
 */
#include "engine.h"

/* CANCELLED: a failover waits for this action. */
bool qm__engine_no_failover(qm_engine *e, GError **error);
/* CANCELLED: one does, and the action has arranged to finish its work later.
 * It is a qm_keep_going. */
bool qm__engine_may_continue(void *engine, GError **error);

#endif
