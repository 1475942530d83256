/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Creates, extends and deletes the chains in DIR/VM.  What an interruption
 * leaves is never listed as a backup, and the next backup removes it.
 */
#ifndef QM_BACKUP_CHAIN_H
#define QM_BACKUP_CHAIN_H

#include "backup-point.h"

/* The path for the next chain in @dir. */
bool qm__chain_name(const char *dir, char **ret, GError **error);
/* Removes incomplete chains and increments from @dir, as far as possible. */
void qm__chains_clean(const char *dir);

/* Around the writing of the increment @p. */
bool qm__increment_begin(const qm_backup_point *p, GError **error);
void qm__increment_end(const qm_backup_point *p);

/* @p is the last of its chain. */
bool qm__point_delete(const qm_backup_point *p, GError **error);

#endif
