/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Which backups to keep.  Pure, apart from the time zone.
 */
#ifndef QM_RETENTION_H
#define QM_RETENTION_H

#include <glib.h>

/* Keep the last backup of so many chains, days, weeks and months that have one.
 * If all are 0, everything is kept. */
typedef struct {
    unsigned chains, daily, weekly, monthly;
} qm_retention;

/* Those of @points (qm_backup_point, oldest first) that can be deleted: whole
 * chains of the VM @uuid, or their last increments.  It does not own them. */
GPtrArray *qm__retention_expired(const GPtrArray *points, const char *uuid,
                                 const qm_retention *keep);

#endif
