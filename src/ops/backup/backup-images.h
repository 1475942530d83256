/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_BACKUP_IMAGES_H
#define QM_OPS_BACKUP_IMAGES_H

/*
 * Backups as qcow2 images, for the disks that virtnbdbackup skips.
 */
#include "backup-point.h"

/* Does the storage still have the snapshots that @last was made from? */
bool qm__images_can_extend(qm_session *s, const qm_backup_point *last);
/* Writes the data and XML of @p, and sets its lineage.  @last: for an
 * increment. */
bool
qm__images_write(qm_session *s, qm_backup_point *p, const qm_backup_point *last,
                 bool compress, bool *ret_quiesced, GError **error);
/* Deletes the snapshots of all backups but @kept, which may be NULL. */
void qm__images_release(qm_session *s, const qm_backup_point *kept);

#endif
