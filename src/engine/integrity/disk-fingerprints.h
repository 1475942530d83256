/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_INTEGRITY_DISK_FINGERPRINTS_H
#define QM_INTEGRITY_DISK_FINGERPRINTS_H

/*
 * Saved memory is resumed only over the disks that it was saved with.  The
 * record knows quickmig's own writes; a fingerprint detects those of others.
 */
#include "engine/engine-private.h"

/* Before the gates of a saved guest end: keeps their lists of recent writes on
 * this node, for the stop that may follow in another process. */
void qm__fingerprint_collect(qm_engine *e, int64_t deadline);
/* Before a migration, with the vault acquired: stores those lists for the next
 * owner, whose gates start empty. */
void qm__fingerprint_hand_over(qm_engine *e);
/* In a stop's save, with the guest paused and its disks flushed.  A failure is
 * only logged, here and below: failing a stop fences the node. */
void qm__fingerprint_before_commit(qm_engine *e);
/* At the end of a stop that leaves the VM saved, also of one after a failed
 * start: stores what the fingerprint still lacks. */
void qm__fingerprint_store(qm_engine *e);
/* After a probe has read the record: later migrations happen in this boot. */
void qm__fingerprint_probed(const qm_engine *e);
/* Before a restore.  QM_FAULT_IMAGE: a disk has changed.  If it may have:
 * REFUSED with QM_FAULT_HOST, until qm__fingerprint_confirm(). */
bool qm__fingerprint_verify(qm_engine *e, qm_fault *ret_fault, GError **error);
/* Was a start refused like that?  @record: the vault's. */
bool qm__fingerprint_is_in_doubt(qm_vault *vault, const qm_record *record);
/* Lets the next start resume on those disks.  @vault is acquired. */
bool qm__fingerprint_confirm(qm_vault *vault, const qm_record *record,
                             GError **error);

/* A note: the guest's file systems may be frozen by the flush before a save. */
#define QM_NOTE_FROZEN "frozen"

#endif
