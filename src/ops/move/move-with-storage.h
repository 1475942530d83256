/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_MOVE_WITH_STORAGE_H
#define QM_OPS_MOVE_WITH_STORAGE_H

/*
 * The move of a VM whose storage Pacemaker moves, too.
 */
#include "move-guard.h"
#include "wave.h"

/* Moves the VM with its storage resources: Pacemaker stops (saves)
 * it, moves the storage, and starts (restores) it. */
bool qm__move_with_storage(qm_waves *w, qm_mover *a, GError **error);

#endif
