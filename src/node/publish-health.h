/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NODE_PUBLISH_HEALTH_H
#define QM_NODE_PUBLISH_HEALTH_H

/*
 * This node's health report; see virt/health-report.h.
 */
#include "task.h"

/* Adds a VM that runs here to the @entries of a report. */
void qm__health_collect(GString *entries, const qm_local *vm);
/* By a task, if they have changed or are about to expire. */
void qm__health_publish(const char *entries);
qm_task_function qm__task_health;
/* When the daemon ends. */
void qm__health_withdraw(void);

#endif
