/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_FENCE_DEVICES_H
#define QM_PACEMAKER_FENCE_DEVICES_H

/*
 * Queries about fence devices and SBD disks.
 */
#include <stdint.h>
#include <glib.h>
#include "pacemaker/model/cib-model.h"

#define QM_CONFIRMED_BY "a human" /* the fencer's delegate for --confirm */

/* Of one node, in the local fencer's history. */
typedef struct {
    unsigned done;      /* how many have succeeded */
    unsigned confirmed; /* of these, by stonith_admin --confirm */
    bool pending;       /* one is in progress */
    int64_t last_us;    /* the latest date, by any fencer's clock; 0: none */
} qm_fencings;

/* Of all nodes; unref it. */
bool qm__fencing_histories(int64_t deadline, GHashTable **ret, GError **error);
qm_fencings qm__fencings_of(GHashTable *histories, const char *node);
/* @list: "n1 n2", or "n1:1;n2:2,3".  May be NULL.  Pure. */
bool qm__lists_name(const char *list, const char *name);
/* Does Pacemaker rely on @node's watchdog if no device fences it?  Pure. */
bool qm__watchdog_covers(const qm_cib *cib, const char *node);
/* Can no device fence @node?  False if the fencer cannot be queried. */
bool qm__lacks_fence_device(const char *node, int64_t deadline);
/* The output of "sbd dump"; NULL: unreadable.  The caller frees. */
char *qm__sbd_header(const char *device, int64_t deadline);

#endif
