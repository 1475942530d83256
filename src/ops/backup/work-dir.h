/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_WORK_DIR_H
#define QM_OPS_WORK_DIR_H

/*
 * A temporary directory for images that are extracted from a backup.
 */
#include <glib.h>

#define QM_WORK_PARENT "/var/tmp"

typedef struct {
    const char *parent; /* NULL: QM_WORK_PARENT */
    char *path;         /* NULL: it is not made yet */
} qm_work_dir;

/* Also removes those that killed processes of this host have left. */
bool qm__work_dir_make(qm_work_dir *work, GError **error);
void qm__work_dir_remove(qm_work_dir *work);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_work_dir, qm__work_dir_remove)

#endif
