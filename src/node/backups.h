/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NODE_BACKUPS_H
#define QM_NODE_BACKUPS_H

/*
 * quickmigd's part of the backup schedule.
 */
#include "pacemaker/model/cib-model.h"
#include "task.h"

/* In each survey: starts a pass if anything may be due.  @vms: survey_vm. */
void qm__backups_poll(const qm_cib *cib, const GPtrArray *vms);
/* The pass.  It is cancelled when quickmigd ends. */
qm_task_function qm__task_backups;

#endif
