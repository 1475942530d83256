/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_RECONCILE_GUEST_END_H
#define QM_RECONCILE_GUEST_END_H

/*
 * Tells Pacemaker of a guest that has ended without it.  This does not wait for
 * a pass, which may be held up by other VMs' storage.
 */
#include <stdint.h>

typedef enum { QM_END_UNKNOWN, QM_END_BY_GUEST, QM_END_MIGRATED } qm_ending;

/* Does nothing if the guest runs.  Safe in any thread; may take seconds. */
void qm__reconcile_guest_end(const char *self, const uint8_t *uuid,
                             qm_ending ending);

#endif
