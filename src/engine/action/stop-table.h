/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_STOP_TABLE_H
#define QM_STOP_TABLE_H

/*
 * From what a stop has observed to its next step.  Pure.
 */

/* What is in the way now.  One at a time; a row names several. */
typedef enum {
    QM_OBSTACLE_NONE = 1 << 0,     /* nothing that waiting could remove */
    QM_OBSTACLE_UNLOCKED = 1 << 1, /* a disk's mount without locks hangs */
    QM_OBSTACLE_DISK = 1 << 2,     /* the guest's storage is unreachable */
    QM_OBSTACLE_SERVER = 1 << 3, /* another file server, or the vault's lock */
    QM_OBSTACLE_FULL = 1 << 4,   /* the guest's file system */
    QM_OBSTACLE_NO_SPACE = 1 << 5, /* the vault's, for this save */
    QM_OBSTACLE_LIBVIRT = 1 << 6,
    QM_OBSTACLE_LOCAL = 1 << 7, /* a helper, /run, /var or a limit */
    QM_OBSTACLE_ERROR = 1 << 8, /* any other failure that may pass */
    QM_OBSTACLE_END = 1 << 9,
} qm_obstacle;

typedef enum {
    QM_IS_OPENED = 1 << 0,   /* this attempt has tried to take the vault */
    QM_IS_HELD = 1 << 1,     /* it has it, and the record says RUNNING here */
    QM_IS_GUEST = 1 << 2,    /* a guest's memory is at stake */
    QM_IS_DOOMED = 1 << 3,   /* a power-off is requested, or it has failed */
    QM_IS_SHUTDOWN = 1 << 4, /* a shutdown is the first choice */
    QM_IS_SAVING = 1 << 5,   /* stop_action is save or auto */
    QM_IS_SAVABLE = 1 << 6,  /* no save has been ruled out */
    QM_IS_ASKED = 1 << 7,    /* it has had its last chance to shut down */
    QM_IS_STUCK = 1 << 8,    /* a power-off or a release has failed */
    QM_IS_REPEATED = 1 << 9, /* after several attempts */
    QM_IS_LATE = 1 << 10,    /* an obstacle has cost this stop time */
    QM_IS_PATIENT = 1 << 11, /* qm__engine_is_patient() */
    QM_IS_TIME = 1 << 12,    /* for a save: before qm_timeouts.work */
    QM_IS_SECONDS = 1 << 13, /* for one more try before the timeout */
    QM_IS_POSTPONABLE = 1 << 14, /* no hold has just been refused */
    QM_IS_END = 1 << 15,
} qm_stop_fact;

typedef enum {
    QM_STEP_OPEN,
    QM_STEP_RETRY,
    QM_STEP_AWAIT_SPACE,
    QM_STEP_POSTPONE,
    QM_STEP_SAVE,
    QM_STEP_SHUT_DOWN,
    QM_STEP_POWER_OFF,
    QM_STEP_RECORD,
    QM_STEP_RELEASE,
    QM_STEP_FAIL,
} qm_stop_step;

typedef struct {
    unsigned obstacles;    /* any of these; 0: whichever */
    unsigned when, unless; /* all of these facts, and none of those */
    qm_stop_step step;
} qm_stop_row;

/* The first row that matches.  The last one matches everything. */
const qm_stop_row *qm__stop_decide(qm_obstacle obstacle, unsigned facts);
/* NULL: @index is past the last one. */
const qm_stop_row *qm__stop_row(unsigned index);

#endif
