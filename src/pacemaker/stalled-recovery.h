/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_STALLED_RECOVERY_H
#define QM_STALLED_RECOVERY_H

/*
 * A recovery may need a second transition, for example after a failed start.
 * That waits for all actions of the first, also for unrelated ones.
 */
#include "failover.h"

/* The ID of a VM that is down after a crash, a fencing or a node's join, and
 * that Pacemaker could start without stopping or moving any other; it is in
 * @status. NULL: there is none apart from those tied to @own, or that is
 * unknown. */
const char *qm__stalled_recovery(const qm_status *status, const char *own,
                                 int64_t deadline);
/* Does @own leave a node on which a VM is to start that has no room anywhere
 * while all others stay?  If that stop or migration gave way, Pacemaker would
 * still count the capacity as free.  False also if it is unknown. */
bool qm__action_makes_room(const char *own, int64_t deadline);

#endif
