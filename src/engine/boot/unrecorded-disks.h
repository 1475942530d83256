/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_BOOT_UNRECORDED_DISKS_H
#define QM_BOOT_UNRECORDED_DISKS_H

/*
 * Snapshots and pivots that a node had no time to record before it failed.
 */
#include "engine/engine.h"

/* Before a cold boot, with the vault acquired.  REFUSED: the guest may have
 * written to another image than the vault names. */
bool qm__unrecorded_check(qm_engine *e, GError **error);

#endif
