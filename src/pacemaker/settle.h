/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SETTLE_H
#define QM_SETTLE_H

/*
 * A move that was given up before its commit, settled with Pacemaker: the
 * guest runs on, and Pacemaker leaves it there.
 */
#include "cluster.h"

typedef enum {
    QM_MOVE_HAS_FAILED,
    QM_MOVE_WAS_CANCELLED, /* by somebody, who will not go on asking */
    QM_MOVE_GAVE_WAY,      /* its constraint stays, so Pacemaker repeats it */
} qm_move_abort;

/* Called in migrate_to when all is undone: the record says RUNNING here, and
 * the guest runs.  Afterwards migrate_to must fail, at once and whatever
 * happens: the resource's history on this node is about to be forgotten, and
 * the probe that follows must find the VM here.
 * @ret_text: what was done, for the log; caller frees.
 * REFUSED: not to be settled (see settle.c): Pacemaker stops and starts the
 * VM, which then keeps its memory through its vault.  IO, TIMEOUT: Pacemaker
 * does not answer; the same follows. */
bool qm__settle_move(qm_cluster *c, const uint8_t *uuid, const char *resource,
                     qm_move_abort end, int64_t deadline, char **ret_text,
                     GError **error);

/* The pure part: may a move be settled that no constraint asked for?
 * @age: of this VM's last one, in µs; INT64_MAX: none. */
bool qm__settle_again(int64_t age);

#endif
