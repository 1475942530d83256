/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_STORAGE_SNAPSHOTS_H
#define QM_OPS_STORAGE_SNAPSHOTS_H

/*
 * Snapshots that the storage takes of a VM's disks.  It has their only list.
 */
#include "storage.h"

/* Prefixes of their names. */
#define QM_BACKUP_SNAPSHOT "quickmig-backup-" /* the base of an increment */
#define QM_REPLACED_SNAPSHOT                                                   \
    "quickmig-replaced-" /* the data before a restore */

/* Can all of @disks (qm_disk) have them? */
bool qm__storage_has_snapshots(const GPtrArray *disks);
/* GArray of qm_image_snapshot. */
bool qm__storage_snapshots(qm_session *s, const qm_disk *disk, GArray **ret,
                           GError **error);
/* 0: @disk has no such snapshot. */
bool qm__storage_snapshot_size(qm_session *s, const qm_disk *disk,
                               const char *name, uint64_t *ret, GError **error);
/* Of all disks at one instant.  The session has begun, and is left. */
bool qm__storage_snapshot_take(qm_session *s, const char *name,
                               bool *ret_quiesced, GError **error);
/* Appends "IMAGE@NAME" to @list for those that begin with @prefix, other than
 * @except.  Both may be NULL.  @delete: it also deletes them. */
bool qm__storage_snapshots_sweep(qm_session *s, const char *prefix,
                                 const char *except, bool delete, GStrv *list,
                                 GError **error);

#endif
