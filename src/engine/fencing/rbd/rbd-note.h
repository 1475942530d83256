/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ENGINE_RBD_NOTE_H
#define QM_ENGINE_RBD_NOTE_H

/*
 * Which Ceph clients are this node's QEMU: /run/quickmig/vm/UUID/rbd, a key
 * file with a group for each disk.  Write it only under the VM's lock.
 */
#include "engine/local.h"

/* Never NULL. */
GKeyFile *qm__rbd_note_read(const uint8_t *uuid);
bool qm__rbd_note_write(const uint8_t *uuid, GKeyFile *note, GError **error);
void qm__rbd_note_remove(const uint8_t *uuid);
bool qm__rbd_note_exists(const uint8_t *uuid);

/* A blocklisted guest gets I/O errors, but keeps running. */

/* Pure but for this host's boot ID.  Has another node taken the VM over? */
bool qm__is_taken_over(const qm_record *record, const qm_local *vm);
/* Does @vm have RBD disks, and has no monitor read its vault lately?  Pacemaker
 * runs none on a node that it believes to be fenced. */
bool qm__rbd_is_unwatched(const qm_local *vm);
/* Kills its QEMU if another node has taken it over.  Needs neither corosync nor
 * Pacemaker.  @ret_owner: that node; NULL: nothing was killed. */
bool qm__rbd_end_stale(const qm_local *vm, int64_t deadline, char **ret_owner,
                       GError **error);

#endif
