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

/* Of one node.  Times are of the wall clock, in µs; 0: never. */
typedef struct {
    int64_t last_us; /* the end of its last fencing */
    int64_t past_us; /* the same, without those that are dated in the future */
    bool pending;    /* one is in progress */
} qm_fencings;

bool qm__fencing_history(const char *name, int64_t deadline, qm_fencings *ret,
                         GError **error);
/* Does Pacemaker rely on @node's watchdog if no device fences it?  Pure. */
bool qm__watchdog_covers(const qm_cib *cib, const char *node);
/* Can no device fence @node?  False if the fencer cannot be queried. */
bool qm__lacks_fence_device(const char *node, int64_t deadline);
/* The output of "sbd dump"; NULL: unreadable.  The caller frees. */
char *qm__sbd_header(const char *device, int64_t deadline);

#endif
