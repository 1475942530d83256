/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_FENCE_WATCH_H
#define QM_PACEMAKER_FENCE_WATCH_H

/*
 * The listener for fencing events.
 */

#include "pacemaker/model/cib-model.h"

/* Starts it.  It takes GLib's default main context for itself. */
void qm__fencing_watch(void);
/* When it last heard of a fencing of @node, by this node's clock; 0: not since
 * the last call. */
int64_t qm__fencing_take_notified(const char *node);
/* A node may have booted: reads the boot IDs. */
void qm__fencing_look(void);
/* cluster-noted.c: does @cib have a boot ID that is not recorded here? */
bool qm__cib_has_new_boot(const qm_cib *cib);

#endif
