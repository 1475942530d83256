/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "base/timeouts.h"
#include "pacemaker/rest.h"
#include "attribute-rate.h"

#define CLUSTER_BURST 60 /* changes, of all nodes together */
#define BURST_MIN     5
#define BURSTS        10
#define PATIENCE      (10 * QM_S)
#define POLL          (250 * QM_MS)

qm_attr_rate
qm__attr_rate_new(unsigned nodes)
{
    return (qm_attr_rate){.burst =
                              MAX(CLUSTER_BURST / MAX(nodes, 1), BURST_MIN),
                          .bursts_left = BURSTS - 1,
                          .patience = PATIENCE};
}

static bool
await_scheduler(int64_t deadline)
{
    while (!qm__passed(deadline)) {
        qm_dc_state state = qm__dc_state(deadline);

        if (state != QM_DC_SCHEDULING)
            return state != QM_DC_UNKNOWN;
        g_usleep((gulong) CLAMP(qm__remaining(deadline), 0, POLL));
    }
    return false;
}

static bool
await_turn(qm_attr_rate *pace, int64_t deadline)
{
    int64_t began = qm__now();

    if (qm__passed(deadline))
        return false;
    if (pace->changes < pace->burst)
        return true;
    if (pace->bursts_left == 0 ||
        !await_scheduler(MIN(deadline, began + pace->patience))) {
        pace->bursts_left = 0;
        return false;
    }
    pace->patience -= qm__now() - began;
    pace->bursts_left--;
    pace->changes = 0;
    return true;
}

bool
qm__attr_rate_allows(qm_attr_rate *pace, int64_t deadline)
{
    bool allowed = await_turn(pace, deadline);

    pace->deferred = pace->deferred || !allowed;
    return allowed;
}
