/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_VM_STATES_H
#define QM_VM_STATES_H

/*
 * What monitor, stop and migration do in each of libvirt's domain states.
 * doc/reference/guest-states.md shows the same table to administrators.
 */
#include "vm.h"

typedef enum {
    QM_MONITOR_RUNNING,
    QM_MONITOR_STOPPED,
    QM_MONITOR_IO_ERROR, /* failed, unless the storage is only full */
    QM_MONITOR_FAILED,
} qm_on_monitor;

typedef enum {
    QM_ON_STOP_NOTHING,
    QM_ON_STOP_NORMAL,    /* as stop_action says */
    QM_ON_STOP_WAKE,      /* the same, after a wake-up */
    QM_ON_STOP_RESUME,    /* the same; a shutdown needs a resume first */
    QM_ON_STOP_POWER_OFF, /* the guest has ended: nothing to save or ask */
} qm_on_stop;

typedef struct {
    int state, reason; /* libvirt's */
    const char *name;  /* for messages */
    qm_vm_state kind;
    qm_on_monitor monitor;
    qm_on_stop stop;
    bool migrates;
} qm_state_row;

/* A reason from a newer libvirt gets the row of its state's "unknown" reason.
 * NULL: the state itself is unknown.  Pure. */
const qm_state_row *qm__state_row(int state, int reason);

/* vm.c.  As qm__vm_get_state(). */
bool qm__vm_get_row(qm_vm *vm, int64_t deadline, const qm_state_row **ret_row,
                    GError **error);
/* Wakes a guest that is suspended to RAM, and waits until it runs.  Any other
 * is left as it is. */
bool qm__vm_wake(qm_vm *vm, int64_t deadline, GError **error);

#endif
