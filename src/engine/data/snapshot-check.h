/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SNAPSHOT_CHECK_H
#define QM_SNAPSHOT_CHECK_H

#include "disk-state.h"
#include "domain/snapshots.h"

/* The qm_vm_snapshot of a vault's list, with the paths of pool volumes. */
GPtrArray *qm__engine_snapshots(qm_engine *e, const char *packed);

/* Drops and reports the snapshots in @packed that the images no longer contain.
 * @internal: each image's snapshot names; NULL: those are not checked.  True:
 * @packed was replaced. */
bool qm__snapshots_check(qm_engine *e, const GPtrArray *layers,
                         const GPtrArray *internal, char **packed);

#endif
