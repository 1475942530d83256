/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_LINK_STATE_H
#define QM_LINK_STATE_H

/*
 * Whether a guest network reaches beyond this host, from sysfs, and for how
 * long it has not.
 */
#include <stdint.h>
#include <glib.h>

#define QM_SYSFS_NET "/sys/class/net"

typedef enum {
    QM_LINK_NO_UPLINK, /* or no such device */
    QM_LINK_UP,
    QM_LINK_DOWN,
} qm_link_state;

/* Of a network that is connected through any of the devices @names.  Bridges,
 * bonds, VLANs and macvlans are followed down to their uplinks.  @net:
 * QM_SYSFS_NET, but for tests.  @ret_uplinks: if it is down, the devices
 * without carrier, "eth0, eth1"; else NULL.  The caller frees. */
qm_link_state
qm__link_state(const char *net, const char *const *names, char **ret_uplinks);
/* The devices that connect the bridge @name: itself, or for Open vSwitch, which
 * sysfs does not describe, its ports.  The caller frees. */
GStrv qm__link_of_bridge(const char *net, const char *name, int64_t deadline);
/* MB/s of the fastest physical device or bond; 0: unknown. */
uint32_t qm__link_speed(const char *net);

/* Hysteresis.  The time without carrier accumulates in a level, which drains
 * while there is carrier: a short loss is soon forgotten, a link that keeps
 * flapping is not.  Zero: it has never been down. */
typedef struct {
    bool down;
    int64_t since; /* monotonic µs: when that last changed */
    int64_t level; /* µs, at that time */
} qm_link_history;

typedef enum {
    QM_LINK_STABLE,
    QM_LINK_RECOVERING, /* it has carrier, but is not trusted yet */
    QM_LINK_LOST,
    QM_LINK_FAILED, /* for long enough that VMs should leave */
} qm_link_phase;

/* True: @history has changed. */
bool qm__link_observe(qm_link_history *history, bool down, int64_t now);
qm_link_phase qm__link_phase(const qm_link_history *history, int64_t now);

#endif
