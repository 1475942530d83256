/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_PREVIOUS_PARAMS_H
#define QM_OPS_PREVIOUS_PARAMS_H

/*
 * The parameters that a deleted resource had.  Pacemaker keeps its last hundred
 * configurations as files.
 */
#include "ops/resource/resource-plan.h"

/* What the last resource with @p's vault had beside what @p gives it anyway:
 * @p->more.  @dir: NULL: Pacemaker's. */
void qm__previous_params_find(qm_vm_config *p, const char *dir);

#endif
