/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_OVERWRITE_H
#define QM_OPS_OVERWRITE_H

/*
 * The part of a restore for disks that cannot be swapped for a copy: LUNs,
 * devices and images in a pool.
 */
#include "backup-point.h"

typedef struct {
    qm_work_dir work;
    GPtrArray *disks; /* qm_disk, as defined; NULL: none */
    GArray *images;   /* qm_tool_image: the backup's data for each */
} qm_overwrite;

/* Prepares and checks all that it can while the guest runs.  @saved: the
 * backup's disk. */
bool qm__overwrite_add(qm_session *s, qm_overwrite *o, const qm_backup_point *p,
                       const qm_disk *saved, GError **error);
/* Powers the VM off, writes the disks, and enters the session.  The VM cannot
 * boot before the next commit. */
bool qm__overwrite_run(qm_session *s, qm_overwrite *o, GError **error);
void qm__overwrite_clear(qm_overwrite *o);

#endif
