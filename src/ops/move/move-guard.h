/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_MOVE_GUARD_H
#define QM_OPS_MOVE_GUARD_H

/*
 * The steps of a move that consult Pacemaker.
 */
#include "mover.h"
#include "rating/planner.h"

/* Looks the VM up, and finds out whether its move is blind. */
bool qm__move_find(qm_mover *v, GError **error);
/* Chooses the destination, and checks the move.  @plain: it has been simulated
 * with its batch.  Sets the result's outcome if there is nothing to do. */
bool qm__move_admit(qm_mover *v, bool plain, GError **error);
/* REFUSED: it would now do more harm than was accepted. */
bool qm__move_recheck(const qm_mover *v, const qm_planner *p, GError **error);
/* Sets the error for a VM that Pacemaker has left on @node; returns false. */
bool
qm__move_refuse_unmoved(const qm_mover *v, const char *node, GError **error);

#endif
