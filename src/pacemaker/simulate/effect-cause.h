/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_EFFECT_CAUSE_H
#define QM_PACEMAKER_EFFECT_CAUSE_H

/*
 * Finds the constraint or setting that causes an effect.
 */
#include "related.h"

/* Sets the cause of harmful effects that have none; in a large cluster, only of
 * the first few.  The others get the scheduler's own reason, if it gave one. */
void qm__effects_explain(GPtrArray *effects, const qm_related *related);

#endif
