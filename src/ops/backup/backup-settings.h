/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_BACKUP_SETTINGS_H
#define QM_OPS_BACKUP_SETTINGS_H

/*
 * A VM's parameters and constraints (pacemaker/edit/vm-settings.h), from the
 * cluster to its backup directory and back.
 */
#include "backup-point.h"
#include "pacemaker/edit/vm-settings.h"

void qm__settings_store(const qm_session *s, const char *dir);
/* NULL, with a warning: @dir has none that can be used.  The caller frees. */
char *qm__settings_load(const qm_op_context *ctx, const char *dir);

/* The image_secret of the VM that @point is of; NULL: none.  The caller frees.
 */
char *qm__settings_secret(const qm_backup_point *point);

/* A cluster property marks a VM from before it is created until it has its
 * settings. */
bool qm__settings_expect(const qm_op_context *ctx, const uint8_t *uuid,
                         GError **error);
bool qm__settings_are_expected(const qm_cib *cib, const uint8_t *uuid);
/* @xml may be NULL.  Constraints that would disturb other resources are left
 * out. */
bool
qm__settings_restore(const qm_op_context *ctx, const uint8_t *uuid,
                     const char *resource, const char *xml, GError **error);

#endif
