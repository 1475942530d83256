/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ENGINE_DISK_MOVE_H
#define QM_ENGINE_DISK_MOVE_H

/*
 * Moves a disk of a VM that runs on this node to other storage.
 *
 * Invariant: the guest is paused from before libvirt switches to the copy until
 * the vault names it.  So the disk that the vault names always has every write.
 *
 * The mover holds qm__disk_move_lock() throughout, and the VM's lock only in
 * begin() and end().  If it dies, the next look at the VM completes or undoes
 * the move from a journal.
 */
#include "domain/edit/disk-edit.h"
#include "engine/engine.h"
#include "virt/vm.h"

/* BUSY: another disk of the VM is being moved. */
bool qm__disk_move_lock(const uint8_t *uuid, qm_lock **ret, GError **error);
/* Starts the copy.  @overwrite: the destination may hold data. */
bool qm__disk_move_begin(qm_engine *e, const char *target, const qm_disk *to,
                         bool overwrite, GError **error);

typedef struct {
    uint64_t done, total; /* bytes */
    bool ready;
    int64_t stalled_since; /* the destination is unreachable; 0: it is not */
} qm_disk_progress;

/* Updates @progress, which is zeroed at first.  An error: it cannot complete.
 */
bool qm__disk_move_poll(qm_vm *vm, const uint8_t *uuid,
                        qm_disk_progress *progress, GError **error);
/* Switches to the copy if @complete, else discards it.  @ret_moved: the disk is
 * on the destination.  NOT_FOUND: no disk is being moved. */
bool
qm__disk_move_end(qm_engine *e, bool complete, bool *ret_moved, GError **error);

/* --- for the rest of the engine --- */

/* Settles a move whose mover has died.  Needs the VM's lock and record. */
bool qm__disk_move_recover(qm_engine *e, GError **error);
/* REFUSED: a disk is being moved. */
bool qm__disk_move_none(qm_engine *e, GError **error);
/* REFUSED: the guest must not run, because a switch is incomplete. */
bool qm__disk_move_may_resume(const uint8_t *uuid, GError **error);
/* Does QEMU reach a gate through a link?  See qm__gate_alias(). */
bool qm__disk_move_has_links(qm_engine *e);

#endif
