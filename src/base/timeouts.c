/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Where the time of an action goes.  Pacemaker kills an action that outlives
 * its timeout, and a killed stop gets the node fenced: so every action is
 * done, one way or another, before `end`.
 *
 *   started                                                     killed
 *     |--------------------------- action ------------------------|
 *     |------------- work -------------|---- fallback ----|-- end-|
 *
 * storage   half of work: a start that has waited for its storage until then
 *           still has time to restore or boot.
 * work      save, restore, shut down.  A save that will not make it is given
 *           up here: the guest resumes (migrate_to) or is shut down (stop).
 * fallback  the guest may still shut itself down; then it is destroyed.
 * end       destroy, write the record, stop the gates, report.
 *
 * A call that should be short may take a quarter of the action: on a busy host
 * libvirt answers late, and is no less there for that.
 *
 * Worst case of the last part: destroy 2 s, LUN reset 2.5 s (measured with a
 * target whose writes took that long), record 0.1 s; so 10 % of the action,
 * 5 s at least where the action is that long, 15 s at most.
 *
 * A large QEMU takes longer to exit, so stop and migrate_to add its teardown to
 * that part.  The kernel frees small pages at 2 GiB/s (measured: 0.56 s for one
 * GiB on a busy host).  With a device of the host it has to unpin them first,
 * and resets each device; those two figures are estimates.
 */
#include "config.h"
#include <glib.h>
#include "timeouts.h"

#define DEFAULT_ACTION (60 * QM_S)
#define MAX_ACTION     (7 * 24 * 3600 * QM_S) /* keeps sums within range */
/* What a copy ahead takes, in times that a paused one should need: it goes over
 * the memory more than once, and may have all of it left in its last quarter.
 */
#define AHEAD        4
#define AGAIN        2 /* what is left for a paused one after it */
#define FREE_RATE    (UINT64_C(2) << 30) /* bytes/s */
#define DEVICE_RESET (5 * QM_S)

void
qm__timeouts_for(int64_t action_ms, int64_t started, qm_timeouts *ret_timeouts)
{
    int64_t action = DEFAULT_ACTION;
    int64_t end, fallback;

    if (action_ms > 0)
        action = MIN(action_ms, MAX_ACTION / QM_MS) * QM_MS;
    end = CLAMP(action / 10, 5 * QM_S, 15 * QM_S);
    if (end > action / 3)
        end = action / 3;
    fallback = CLAMP(action / 5, 0, 60 * QM_S);
    ret_timeouts->action = action;
    ret_timeouts->end = started + action - end / 4;
    ret_timeouts->fallback = started + action - end;
    ret_timeouts->work = started + action - end - fallback;
    ret_timeouts->storage = started + (ret_timeouts->work - started) / 2;
    ret_timeouts->call = MIN(MAX(action / 4, 2 * QM_S), action / 2);
    ret_timeouts->teardown = 0;
}

int64_t
qm__teardown_time(uint64_t memory, unsigned host_devices)
{
    uint64_t seconds = memory / (host_devices > 0 ? FREE_RATE / 2 : FREE_RATE);

    return (int64_t) seconds * QM_S + host_devices * DEVICE_RESET;
}

void
qm__timeouts_reserve(qm_timeouts *t, int64_t teardown)
{
    int64_t more = MIN(teardown, t->action / 2) - t->teardown;

    if (more <= 0)
        return;
    t->teardown += more;
    t->fallback -= more;
    t->work -= more;
    t->storage = MIN(t->storage, t->work);
}

int64_t
qm__timeouts_save(const qm_timeouts *t, int64_t began, int64_t shutdown,
                  int64_t need)
{
    int64_t kept = CLAMP(shutdown, 0, (t->fallback - began) / 2);
    int64_t least = qm__deadline_in(need > MAX_ACTION ? MAX_ACTION : 2 * need);

    return MIN(t->work, MAX(t->fallback - kept, least));
}

int64_t
qm__timeouts_ahead(int64_t until, int64_t need)
{
    if (need > qm__remaining(until) / (AHEAD + AGAIN))
        return 0;
    return until - AGAIN * need;
}

int64_t
qm__transfer_time(uint64_t bytes, uint64_t bytes_per_s)
{
    double us;

    if (bytes_per_s == 0)
        return INT64_MAX;
    us = (double) bytes * (double) QM_S / (double) bytes_per_s;
    return us < (double) INT64_MAX ? (int64_t) us : INT64_MAX;
}
