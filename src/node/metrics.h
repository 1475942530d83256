/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NODE_METRICS_H
#define QM_NODE_METRICS_H

#include "survey.h"

/* survey_metrics(), and what only the cluster knows.  The caller frees. */
char *metrics_collect(const GPtrArray *vms, const char *dir,
                      const qm_node_facts *facts);

/* @type: counter, gauge or summary.  @unit may be NULL. */
void metrics_family(GString *out, const char *name, const char *type,
                    const char *unit, const char *help);
/* Appends NAME="VALUE", escaped. */
void metrics_label(GString *out, const char *name, const char *value);
/* @more: further labels as they are written, ",disk=\"vda\""; or "". */
void metrics_number(GString *out, const char *name, const char *resource,
                    const char *more, uint64_t value);

#endif
