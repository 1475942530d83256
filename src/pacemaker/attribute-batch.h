/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_ATTRIBUTE_BATCH_H
#define QM_PACEMAKER_ATTRIBUTE_BATCH_H

/*
 * Changes many of a node's transient attributes with one or two runs of the
 * scheduler.
 */
#include "pacemaker/model/cib-model.h"

/* @values: name -> value, or NULL for a deletion.  Call qm__cluster_tell() for
 * each afterwards, also if this fails. */
bool qm__attributes_write_ahead(const qm_cib *cib, const char *node,
                                GHashTable *values, int64_t deadline,
                                GError **error);

#endif
