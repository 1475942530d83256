/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: while a stop can wait or be postponed, no obstacle costs a guest
 * its memory or gets the node fenced.  doc/internals/stop.md shows these rows.
 */
#include "config.h"
#include <glib.h>
#include "stop-table.h"

#define O(name)  QM_OBSTACLE_##name
#define IS(name) QM_IS_##name
#define DO(name) QM_STEP_##name

#define OURS (O(LIBVIRT) | O(LOCAL) | O(ERROR))

static const qm_stop_row rows[] = {
    /* The kernel may hold writes of a QEMU that has ended.  Its image locks
     * usually keep other nodes away until the server has them. */
    {O(UNLOCKED), IS(POSTPONABLE), IS(PATIENT), DO(POSTPONE)},
    {O(UNLOCKED), IS(TIME), 0, DO(RETRY)},
    {O(UNLOCKED), 0, 0, DO(FAIL)},

    /* Only the node is at stake. */
    {O(DISK) | O(SERVER) | O(LIBVIRT), IS(STUCK) | IS(POSTPONABLE), 0,
     DO(POSTPONE)},
    {OURS, IS(STUCK) | IS(TIME), 0, DO(RETRY)},
    {0, IS(STUCK) | IS(LATE) | IS(POSTPONABLE), 0, DO(POSTPONE)},
    {OURS, IS(STUCK) | IS(SECONDS), 0, DO(RETRY)},
    {0, IS(STUCK), 0, DO(FAIL)},

    /* Without its disks a guest can be neither saved nor shut down. */
    {O(DISK), IS(GUEST) | IS(PATIENT), IS(DOOMED), DO(RETRY)},
    {O(DISK), IS(GUEST) | IS(POSTPONABLE), IS(DOOMED), DO(POSTPONE)},
    {0, IS(TIME), IS(OPENED), DO(OPEN)},

    /* A failover may wait for the stop of a guest that has ended. */
    {0, IS(HELD), IS(GUEST), DO(RECORD)},
    {OURS, IS(TIME), IS(GUEST) | IS(REPEATED), DO(RETRY)},
    {0, 0, IS(GUEST), DO(RELEASE)},
    {0, IS(DOOMED), 0, DO(POWER_OFF)},

    {O(SERVER) | O(LIBVIRT), IS(PATIENT), 0, DO(RETRY)},
    {O(LOCAL) | O(ERROR), IS(TIME), 0, DO(RETRY)},
    {O(FULL) | O(LIBVIRT) | O(LOCAL), IS(POSTPONABLE), 0, DO(POSTPONE)},
    /* A guest with working disks can shut down without its vault. */
    {O(SERVER), IS(SAVING) | IS(POSTPONABLE), 0, DO(POSTPONE)},
    {O(LIBVIRT), IS(TIME), 0, DO(RETRY)},
    {O(FULL) | O(NO_SPACE), IS(SAVABLE) | IS(TIME), 0, DO(AWAIT_SPACE)},

    {0, IS(HELD) | IS(SHUTDOWN), IS(ASKED), DO(SHUT_DOWN)},
    {O(NONE), IS(HELD) | IS(SAVABLE) | IS(TIME), 0, DO(SAVE)},
    /* The next stop has all of its time again. */
    {O(NONE) | O(NO_SPACE) | O(ERROR), IS(LATE) | IS(POSTPONABLE), 0,
     DO(POSTPONE)},
    {0, 0, IS(ASKED), DO(SHUT_DOWN)},
    {0, 0, 0, DO(POWER_OFF)},
};

const qm_stop_row *
qm__stop_decide(qm_obstacle obstacle, unsigned facts)
{
    const qm_stop_row *r = rows;

    while ((r->obstacles != 0 && (r->obstacles & obstacle) == 0) ||
           (facts & (r->when | r->unless)) != r->when)
        r++;
    return r;
}

const qm_stop_row *
qm__stop_row(unsigned index)
{
    return index < G_N_ELEMENTS(rows) ? &rows[index] : NULL;
}
