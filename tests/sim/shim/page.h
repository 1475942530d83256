/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef SIM_PAGE_H
#define SIM_PAGE_H

/* The memory that all processes share with simulator/kernel.py. */
#include <stdint.h>

#define SIM_TIMERS 512

typedef struct {
    int64_t devices[2];           /* st_dev of its /run and /var/lib */
    _Atomic int64_t read_only[2]; /* of the same */
    _Atomic int64_t log_error;    /* errno of writes to the log, or 0 */
} sim_node;

typedef struct {
    _Atomic int64_t now;            /* monotonic, µs */
    int64_t epoch;                  /* the wall clock is ahead by this */
    int64_t local_device;           /* st_dev of the simulator's files */
    int64_t shared_device;          /* and of the shared ones */
    _Atomic int64_t report_files;   /* calls on shared files may get faults */
    _Atomic int64_t io_helpers;     /* forked since the last count */
    _Atomic int64_t skew[64];       /* s that a node's clock is ahead, by ID */
    sim_node nodes[64];             /* by ID */
    _Atomic int64_t at[SIM_TIMERS]; /* 0: free.  Freed after it expires */
    _Atomic uint32_t expiries[SIM_TIMERS]; /* a futex */
} sim_page;

sim_page *sim_get_page(void);

#endif
