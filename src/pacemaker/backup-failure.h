/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_BACKUP_FAILURE_H
#define QM_PACEMAKER_BACKUP_FAILURE_H

/*
 * A failed backup that could not be recorded in the VM's vault.
 */
#include <glib.h>
#include <stdbool.h>
#include <stdint.h>

/* A meta attribute of its resource: "MICROSECONDS REASON". */
#define QM_META_BACKUP_FAILED "quickmig-backup-failed"

/* @reasons: resource to text; NULL removes its attribute. */
bool qm__backup_failures_store(GHashTable *reasons, int64_t deadline,
                               GError **error);
/* The reason in the attribute's @value, which may be NULL.  NULL if the last
 * good backup, at @backup_us, is newer. */
const char *qm__backup_failure(const char *value, int64_t backup_us);

#endif
