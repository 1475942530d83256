/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_SCHEDULE_H
#define QM_OPS_SCHEDULE_H

/*
 * quickmig schedule.  src/node/backups.c carries it out.
 */
#include "ops/op.h"
#include "pacemaker/backup-schedule.h"

/* @settings: see qm__backup_schedule_get(); NULL removes it. */
bool qm__op_schedule_set(const qm_op_context *ctx, GStrv settings, bool dry_run,
                         bool *ret_changed, GError **error);
/* The online nodes whose quickmigd follows it.  The caller frees. */
GStrv qm__schedule_nodes(const qm_cib *cib);

#endif
