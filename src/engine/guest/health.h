/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_GUEST_HEALTH_H
#define QM_GUEST_HEALTH_H

/*
 * The guest's health, for the engine's other actions.
 */
#include "engine/engine.h"
#include "virt/health-report.h"

/* Before a save: the kind of the guest's crash, or QM_GUEST_UNKNOWN if it may
 * be alive.  Needs the record and the VM's lock. */
qm_guest_health qm__engine_find_crash(qm_engine *e);
/* For the record of a guest that is powered off; the caller frees. */
char *qm__engine_power_off_cause(const qm_engine *e);

/* pause-and-clock.c.  For a monitor: sets the clock of a guest whose agent has
 * not answered since a pause.  Releases the VM's lock. */
void qm__engine_catch_up_clock(qm_engine *e, const uint8_t *uuid);

#endif
