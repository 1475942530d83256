/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DIRECT_SWITCHOVER_H
#define QM_DIRECT_SWITCHOVER_H

/*
 * The switchover of a direct migration, and its recovery by the next action if
 * it was interrupted.  vault/switchover.h decides.
 */
#include "engine/engine-private.h"
#include "vault/switchover.h"

/* Notes this node's @role in the migration @image_id, before libvirt begins it.
 */
bool qm__switchover_begin(qm_engine *e, qm_switchover_role role,
                          uint64_t image_id, GError **error);
/* Source: libvirt may resume the guest although it has arrived.  From any
 * thread. */
void qm__switchover_doubt(const uint8_t *uuid);
/* The migration is over for this node. */
void qm__switchover_end(const uint8_t *uuid);

/* Source: its QEMU has ended, and the guest has not run since it arrived. */
bool qm__switchover_commit(qm_engine *e, qm_figures *figures, GError **error);
/* Destination: the guest has arrived, and e->record is committed.  Takes vault
 * and disks, and resumes it.  A failure keeps the guest for the next try. */
bool qm__switchover_take_over(qm_engine *e, GError **error);
bool qm__switchover_see_guest(qm_engine *e, qm_switchover_guest *ret,
                              GError **error);

/* With the VM's lock and e->record read: finishes this node's part, if that is
 * possible.  @wait: for libvirt and the source, where they have not decided. */
bool qm__switchover_recover(qm_engine *e, bool wait, GError **error);

#endif
