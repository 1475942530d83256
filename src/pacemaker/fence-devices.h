/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_FENCE_DEVICES_H
#define QM_PACEMAKER_FENCE_DEVICES_H

/*
 * Queries about fence devices and SBD disks.
 */
#include <stdbool.h>
#include <stdint.h>
#include <glib.h>
#include "pacemaker/model/cib-model.h"

/* When the node @name was last fenced (0: never), and whether it is now. */
bool
qm__fencing_history(const char *name, int64_t deadline, int64_t *ret_fenced_us,
                    bool *ret_fencing, GError **error);
/* Does Pacemaker rely on @node's watchdog if no device fences it?  Pure. */
bool qm__watchdog_covers(const qm_cib *cib, const char *node);
/* Can no device fence @node?  False if the fencer cannot be queried. */
bool qm__lacks_fence_device(const char *node, int64_t deadline);
/* The output of "sbd dump"; NULL: unreadable.  The caller frees. */
char *qm__sbd_header(const char *device, int64_t deadline);

#endif
