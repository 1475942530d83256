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

typedef struct {
    char *text;     /* "not enough capacity (memory: needs 64, 10 free)" */
    char *fix;      /* a command */
    bool undefined; /* the node lacks an attribute altogether */
} qm_shortage;

/* Does @node lack utilization for @r, beside the primitives @others (IDs; @r's
 * own is ignored)?  The caller then frees the strings of @ret.  Pure. */
bool qm__shortage_find(const qm_cib *cib, const qm_cib_rsc *r, const char *node,
                       const GPtrArray *others, qm_shortage *ret);

#endif
