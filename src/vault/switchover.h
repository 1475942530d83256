/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_SWITCHOVER_H
#define QM_SWITCHOVER_H

/*
 * The end of a direct migration.  The memory is in the destination's QEMU
 * instead of the vault, so the record goes from SAVING(A → B) to OFF(→ B), and
 * from there to RUNNING(B).  Every other node, and every older release, sees a
 * VM that is off; booting it voids the destination's claim.  Pure.
 */
#include <quickmig/lifecycle.h>
#include <quickmig/vault.h>

/* What a node remembers of the migration that the record is about. */
typedef enum {
    QM_ROLE_NONE,
    QM_ROLE_SOURCE, /* libvirt cannot have resumed a guest that has arrived */
    QM_ROLE_DESTINATION,
} qm_switchover_role;

typedef enum {
    QM_GUEST_NONE,
    QM_GUEST_MIGRATING, /* libvirt has not finished with it */
    QM_GUEST_PAUSED,
    QM_GUEST_RUNS,
} qm_switchover_guest;

typedef enum {
    QM_SWITCHOVER_OVER, /* the lifecycle table decides */
    QM_SWITCHOVER_WAIT,
    QM_SWITCHOVER_COMMIT,
    QM_SWITCHOVER_TAKE_OVER,
} qm_switchover_step;

/* Is it OFF(→ B)? */
bool qm__switchover_is_committed(const qm_record *record);

/* Is it the history entry of a commit or of a takeover? */
bool qm__switchover_is_entry(const qm_history *entry);

/* Of any transport: does @resumed end a migration, and not a stop and start?
 * @saving: the last entry to SAVING before it; zeroed if there is none. */
bool
qm__history_is_migration(const qm_history *saving, const qm_history *resumed);

/* What node @self has to do before anything else. */
qm_switchover_step
qm__switchover_next(const qm_record *record, const qm_node *self,
                    qm_switchover_role role, qm_switchover_guest guest);

/* As qm_lifecycle_decide(), for COMMIT on the source and RESUMED on the
 * destination.  @facts->image: is the record about the caller's migration? */
void qm__switchover_decide(const qm_record *record, qm_event event,
                           const qm_facts *facts, qm_decision *ret_decision);

#endif
