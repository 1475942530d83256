/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NODE_BACKUPS_H
#define QM_NODE_BACKUPS_H

/*
 * quickmigd's part of the backup schedule.
 */
#include "pacemaker/model/cib-model.h"

/* In each survey: notes whether anything may be due.  @vms: survey_vm. */
void qm__backups_note(const qm_cib *cib, const GPtrArray *vms);
/* In the daemon: starts "quickmigd --backups" if so, which ends with it. */
void qm__backups_poll(void);
int qm__backups_main(void);

#endif
