/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Each node reports its own Corosync links, which no other node can see.  While
 * they are all up, a round reads neither the CIB nor the log.
 */
#include "config.h"
#include "inspection.h"
#include "pacemaker/corosync-state.h"

#define PERIOD      (10 * QM_S)
#define SINGLE_LINK (120 * QM_S) /* a second one can be added at any time */
#define FAILED      (10 * QM_S)  /* a booting node's links come up in turn */

void
qm__inspect_links(void *inspection)
{
    qm_inspection *in = inspection;
    qm_corosync c;

    in->due = qm__deadline_in(PERIOD);
    if (!qm__corosync_read(in->due, &c, NULL))
        return;
    if (*c.failed == '\0' && !qm__passed(in->deep_due)) {
        if (c.links < 2)
            in->due = qm__deadline_in(SINGLE_LINK);
        return;
    }
    qm__inspection_begin(in, PERIOD);
    if (*c.failed != '\0')
        qm__problem_seen(in, FAILED, QM_EV_LINK_DOWN, in->self, NULL, c.failed);
    else
        qm__problem_gone(in, 0, QM_EV_LINK_UP, in->self);
    in->deep_due = *c.failed != '\0' ? 0 : INT64_MAX;
    qm__inspection_end(in);
}
