/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * One run of virtnbdbackup.
 */
#ifndef QM_BACKUP_TOOL_H
#define QM_BACKUP_TOOL_H

#include "backup-point.h"

/* Writes the data of @p.  NO_SPACE: for it, or for the scratch files.  After a
 * failure, libvirt's job may still be running. */
bool qm__backup_tool_run(qm_session *s, const qm_backup_point *p, bool compress,
                         bool *ret_quiesced, GError **error);

#endif
