/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The only place that interprets libvirt's states and reasons.
 */
#include "config.h"
#include <libvirt/libvirt.h>
#include "vm-states.h"

#if !LIBVIR_CHECK_VERSION(8, 5, 0)
#define VIR_DOMAIN_RUNNING_POSTCOPY_FAILED 11
#endif
#if !LIBVIR_CHECK_VERSION(9, 2, 0)
#define VIR_DOMAIN_PAUSED_API_ERROR 14
#endif

#define ROW(state, reason, name, kind, monitor, stop, migrates)                \
    {                                                                          \
        VIR_DOMAIN_##state, VIR_DOMAIN_##state##_##reason, name, QM_VM_##kind, \
            QM_MONITOR_##monitor, QM_ON_STOP_##stop, migrates                  \
    }
#define RUNS(reason)                                                           \
    ROW(RUNNING, reason, "running", RUNNING, RUNNING, NORMAL, true)
#define PAUSE(reason)                                                          \
    ROW(PAUSED, reason, "paused", PAUSED, RUNNING, RESUME, true)
#define IS_OFF(reason)                                                         \
    ROW(SHUTOFF, reason, "shut off", NONE, STOPPED, NOTHING, false)

/* clang-format off */
static const qm_state_row rows[] = {
    RUNS(UNKNOWN), RUNS(BOOTED), RUNS(MIGRATED), RUNS(RESTORED),
    RUNS(FROM_SNAPSHOT), RUNS(UNPAUSED), RUNS(MIGRATION_CANCELED),
    RUNS(SAVE_CANCELED), RUNS(WAKEUP), RUNS(CRASHED),
    ROW(BLOCKED, UNKNOWN, "idle",
        RUNNING, RUNNING, NORMAL, true),
    ROW(PMSUSPENDED, UNKNOWN, "pmsuspended",
        RUNNING, RUNNING, WAKE, true),

    /* quickmig's own saves and restores pass through several of these. */
    PAUSE(UNKNOWN), PAUSE(USER), PAUSE(MIGRATION), PAUSE(SAVE), PAUSE(DUMP),
    PAUSE(WATCHDOG), PAUSE(FROM_SNAPSHOT), PAUSE(SNAPSHOT), PAUSE(STARTING_UP),
    PAUSE(API_ERROR),
    ROW(PAUSED, IOERROR, "paused by an I/O error",
        IO_ERROR, IO_ERROR, RESUME, true),

    /* Somebody else's migration: the memory is split between two hosts. */
    ROW(RUNNING, POSTCOPY, "in a post-copy migration",
        RUNNING, RUNNING, NORMAL, false),
    ROW(PAUSED, POSTCOPY, "in a post-copy migration",
        PAUSED, RUNNING, NORMAL, false),
    ROW(RUNNING, POSTCOPY_FAILED, "stuck in a post-copy migration",
        RUNNING, FAILED, POWER_OFF, false),
    ROW(PAUSED, POSTCOPY_FAILED, "stuck in a post-copy migration",
        PAUSED, FAILED, POWER_OFF, false),

    /* on_poweroff and on_crash decide what follows, such as a core dump. */
    ROW(PAUSED, SHUTTING_DOWN, "in shutdown",
        ENDING, RUNNING, NORMAL, false),
    ROW(SHUTDOWN, UNKNOWN, "in shutdown",
        ENDING, RUNNING, NORMAL, false),
    ROW(SHUTDOWN, USER, "in shutdown",
        ENDING, RUNNING, NORMAL, false),
    ROW(PAUSED, CRASHED, "crashed",
        ENDING, RUNNING, POWER_OFF, false),
    ROW(CRASHED, UNKNOWN, "crashed",
        ENDING, RUNNING, POWER_OFF, false),
    ROW(CRASHED, PANICKED, "crashed",
        ENDING, RUNNING, POWER_OFF, false),

    IS_OFF(UNKNOWN), IS_OFF(SHUTDOWN), IS_OFF(DESTROYED), IS_OFF(CRASHED),
    IS_OFF(MIGRATED), IS_OFF(SAVED), IS_OFF(FAILED), IS_OFF(FROM_SNAPSHOT),
    IS_OFF(DAEMON),
};
/* clang-format on */

const qm_state_row *
qm__state_row(int state, int reason)
{
    for (size_t i = 0; i < G_N_ELEMENTS(rows); i++)
        if (rows[i].state == state && rows[i].reason == reason)
            return &rows[i];
    return reason != 0 ? qm__state_row(state, 0) : NULL;
}
