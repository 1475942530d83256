/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_HUNG_ACTION_H
#define QM_HUNG_ACTION_H

/*
 * May an action be killed, because it has not given way to a failover?
 */
#include "engine/engine.h"

/* @e is not the action's engine, and is not open.  @why is the error of
 * qm__watchdog_no_failover().  True: Pacemaker is prepared for the failure, and
 * @why is its exit reason. */
typedef bool (*qm_hung_rule)(qm_engine *e, GError **why);

bool qm__hung_start(qm_engine *e, GError **why);
bool qm__hung_stop(qm_engine *e, GError **why);
bool qm__hung_migrate_to(qm_engine *e, GError **why);
bool qm__hung_migrate_from(qm_engine *e, GError **why);

#endif
