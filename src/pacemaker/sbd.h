/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_SBD_H
#define QM_PACEMAKER_SBD_H

/*
 * SBD on this node, and what a fencing by watchdog proves.
 */
#include "corosync-state.h"
#include "pacemaker/model/cib-model.h"

bool qm__sbd_runs(void);
/* Its configuration file; NULL: there is none. */
const char *qm__sbd_file(void);
/* A variable of that file; NULL: not set, or empty.  The caller frees. */
char *qm__sbd_setting(const char *name);
/* Does this node reset itself when it loses quorum? */
bool qm__sbd_is_diskless(void);

/* The property that turns watchdog fencing on; NULL: it is off.  Pure. */
const char *qm__watchdog_property(const qm_cib *cib);
/* Does SBD run, while neither it nor any device may fence?  Pure. */
bool qm__watchdog_is_unused(const qm_cib *cib);

typedef enum {
    QM_WATCHDOG_SOUND,
    QM_WATCHDOG_HAS_DISK,   /* a node that reaches SBD's disk keeps running */
    QM_WATCHDOG_SLOW_QUORUM /* sbd does not finish starting, nor reset */
} qm_watchdog_flaw;

/* All zero: there is no watchdog fencing. */
typedef struct {
    unsigned timeout_s; /* of the watchdog */
    unsigned wait_s;    /* until Pacemaker reports the fencing */
    unsigned need_s;    /* until the node has certainly been reset */
    qm_watchdog_flaw flaw;
    bool relied_on; /* as the only fencing, or as a level */
} qm_watchdog;

/* @timeout, @disks: SBD's settings; they may be NULL.  Pure. */
qm_watchdog qm__watchdog_evaluate(const qm_cib *cib, const char *timeout,
                                  const char *disks, const qm_corosync *c);
/* The same with this node's settings.  Costs nothing where SBD does not run.
 * @cib NULL: it is read. */
bool qm__watchdog_load(const qm_cib *cib, int64_t deadline, qm_watchdog *ret,
                       GError **error);

/* Does no fencing prove anything, however long ago it was?  Pure. */
bool qm__watchdog_is_broken(const qm_watchdog *w);
/* Why no VM can fail over with this watchdog; NULL: it is no obstacle.  @cib
 * may be NULL.  Pure. */
const char *qm__watchdog_obstacle(const qm_cib *cib, const qm_watchdog *w);
/* Is a node whose fencing was reported at @fenced_us certainly down?  Pure. */
bool
qm__watchdog_has_fired(const qm_watchdog *w, int64_t fenced_us, int64_t now_us);

#endif
