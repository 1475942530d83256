/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Records the sizes and checksums of a backup's files, and compares them later.
 * A session may have only its context.
 */
#ifndef QM_BACKUP_CHECK_H
#define QM_BACKUP_CHECK_H

#include "backup-point.h"

/* Appends the entry of @path, a file that was just flushed, to one of a label's
 * lists.  CORRUPT: the storage returns other data than the page cache has. */
bool
qm__list_file(qm_session *s, const char *path, GStrv *list, GError **error);

/* Remembers its results, because the backups of a chain share files. */
typedef struct {
    qm_session *session;
    bool thorough; /* otherwise it reads only files whose time has changed */
    GHashTable *results;
} qm_checker;

void qm__checker_clear(qm_checker *c);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_checker, qm__checker_clear)

/* Sets @p->damage.  Fails only if it is cancelled, or the storage hangs. */
bool qm__point_check(qm_checker *c, qm_backup_point *p, GError **error);
bool qm__points_check(qm_session *s, GPtrArray *points, bool thorough,
                      GError **error);
/* One warning for each cause. */
void qm__points_warn(const qm_op_context *ctx, const GPtrArray *points);

/* Finds backup @id of @vm (NULL: the newest), and reads all of it.  REFUSED: it
 * is damaged. */
bool qm__point_choose(qm_session *s, const char *dir, const char *vm,
                      const char *id, qm_backup_point **ret, GError **error);

#endif
