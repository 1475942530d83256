/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_REFUSAL_H
#define QM_REFUSAL_H

/*
 * A destination's QEMU that has refused the guest's state would do so again.
 * The action that follows the migration must not depend on it.  Nor may
 * migrate_to start over when an administrator has cancelled its pre-copy.
 */
#include "engine/engine.h"

/* After a migration has failed with @why, for whatever cause. */
void qm__refusal_record(qm_engine *e, const char *target, const GError *why);
/* In migrate_to.  Fails if the pre-copy that it has taken over was refused, or
 * cancelled: then with CANCELLED. */
bool qm__refusal_check(qm_engine *e, const char *target, GError **error);
/* Pacemaker leaves the VM here, so the next stop has another reason. */
void qm__refusal_forget(const uint8_t *uuid);
/* Is this the stop after a refused migrate_to?  Logs that. */
bool qm__refusal_precedes_stop(qm_engine *e);

#endif
