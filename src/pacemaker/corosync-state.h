/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_COROSYNC_STATE_H
#define QM_PACEMAKER_COROSYNC_STATE_H

/*
 * Corosync's links and quorum settings, as this node sees them.
 */
#include <stdint.h>
#include <glib.h>

typedef struct {
    unsigned links;   /* to each other node; 0: there is no other node */
    char failed[256]; /* "link 1 to n2", for nodes that another link reaches */
    bool two_node;    /* either node has quorum alone */
    uint32_t sync_ms; /* how long quorum may wait for a quorum device, or 0 */
} qm_corosync;

bool qm__corosync_read(int64_t deadline, qm_corosync *ret, GError **error);

#endif
