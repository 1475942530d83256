/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ENGINE_PARAMS_H
#define QM_ENGINE_PARAMS_H

/*
 * A VM's resource parameters; resource-agents/params.c parses them.
 */
#include <stdbool.h>
#include "image/image.h"

typedef enum { QM_STOP_SAVE, QM_STOP_SHUTDOWN, QM_STOP_POWEROFF } qm_stop;
typedef enum { QM_FAILURE_BOOT, QM_FAILURE_BLOCK } qm_failure;
typedef enum {
    QM_MODE_AUTO,
    QM_MODE_QUICK,
    QM_MODE_LIVE,
    QM_MODE_DIRECT
} qm_mode;
typedef enum {
    QM_ON_CRASH_RESTART,
    QM_ON_CRASH_PRESERVE,
    QM_ON_CRASH_IGNORE
} qm_on_crash;
typedef enum { QM_CHECK_OFF, QM_CHECK_REPORT, QM_CHECK_RESTART } qm_check_mode;

/* The resource's parameters.  Strings belong to the caller. */
typedef struct {
    const char *vault;
    const char *hypervisor;
    qm_stop stop_action;
    qm_failure on_restore_failure;
    qm_failure on_lost_snapshot;
    unsigned restore_attempts;
    unsigned shutdown_timeout_s;
    qm_codec compress;
    unsigned threads; /* for a saved state; 0: as many as there are to spare */
    unsigned reconnect_limit_s;
    bool allow_unfenced; /* disks: a target without reservations is taken */
    bool guest_queues;   /* … their gates serve the guest's own queues */
    bool reserve_disks;  /* those that the host has attached, too */
    qm_mode mode;
    unsigned downtime_limit_ms;
    unsigned max_throttle;         /* percent; 0: never */
    bool keep_downtime_limit;      /* on_downtime_exceeded=cancel */
    bool stays_off;                /* on_guest_shutdown=stop */
    const char *migration_uri;     /* NULL: no direct migration */
    const char *migration_address; /* NULL: libvirt chooses */
    bool migration_tls;
    unsigned migration_channels; /* 0: by the number of CPUs */
    const char *image_secret;    /* UUID of a libvirt secret; NULL: none */
    const char *network_map;     /* see netmap.h; NULL: none */
    bool protect_networks;
    qm_on_crash on_guest_crash;
    qm_check_mode health_check;
    unsigned health_misses;
    unsigned health_timeout_s;
    unsigned health_grace_s;
    const char *health_command; /* NULL: none */
} qm_params;

#endif
