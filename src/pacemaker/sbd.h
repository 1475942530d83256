/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_SBD_H
#define QM_PACEMAKER_SBD_H

/*
 * SBD on this node, and what a fencing by watchdog proves.
 */
#include "corosync-state.h"
#include "pacemaker/model/cib-model.h"

/* --- sbd-local.c --------------------------------------------------------- */

typedef struct {
    bool runs;
    bool armed;          /* its watchdog resets this node if Pacemaker fails */
    bool has_disk;       /* also one that @disks does not list any more */
    bool edited;         /* its file is newer than the process */
    unsigned timeout_s;  /* of the watchdog */
    unsigned variable_s; /* SBD_WATCHDOG_TIMEOUT, which Pacemaker reads, too */
    char device[256];    /* the watchdog */
    char disks[1024];    /* separated by ';' */
} qm_sbd;

bool qm__sbd_runs(void);
/* Its configuration file; NULL: there is none. */
const char *qm__sbd_file(void);
/* What sbd would do with @text as that file.  Pure. */
qm_sbd qm__sbd_parse(const char *text);
/* The file, corrected by what the running sbd has open. */
qm_sbd qm__sbd_read(void);
/* Does this node reset itself when it loses quorum? */
bool qm__sbd_is_diskless(void);

/* --- sbd.c --------------------------------------------------------------- */

/* The property that turns watchdog fencing on; NULL: it is off.  Pure. */
const char *qm__watchdog_property(const qm_cib *cib);
/* One that is set, but unknown to this Pacemaker; NULL: none.  Pure. */
const char *qm__watchdog_ignored_property(const qm_cib *cib);
/* Does SBD run, while neither it nor any device may fence?  Pure. */
bool qm__watchdog_is_unused(const qm_cib *cib);
/* The shortest wait after which Pacemaker may report @node as fenced, without
 * any device; 0: it does not.  @node NULL: any node.  Pure. */
unsigned
qm__watchdog_wait(const qm_cib *cib, const char *node, const qm_sbd *sbd);
/* Of two waits; 0 is none. */
unsigned qm__shorter_wait(unsigned one_s, unsigned other_s);

/* Why a wait does not reset a node.  The values are stored. */
typedef enum {
    QM_WATCHDOG_SOUND,
    QM_WATCHDOG_HAS_DISK,    /* a node that reaches SBD's disk keeps running */
    QM_WATCHDOG_SLOW_QUORUM, /* sbd does not finish starting, nor reset */
    QM_WATCHDOG_UNARMED,
    QM_WATCHDOG_ABSENT,
    QM_WATCHDOG_STOPPED,   /* with Pacemaker */
    QM_WATCHDOG_UNWATCHED, /* it may have been, while this node was away */
} qm_watchdog_flaw;

/* "its sbd has a disk" */
const char *qm__watchdog_flaw_text(qm_watchdog_flaw flaw);

/* All zero: there is no watchdog fencing. */
typedef struct {
    unsigned timeout_s; /* of the watchdog */
    unsigned wait_s;    /* see qm__watchdog_wait() */
    unsigned need_s;    /* until the node has certainly been reset */
    qm_watchdog_flaw flaw;
} qm_watchdog;

/* Of a node that has @sbd.  @node may be NULL.  Pure. */
qm_watchdog qm__watchdog_evaluate(const qm_cib *cib, const char *node,
                                  const qm_sbd *sbd, const qm_corosync *c);
/* The same with this node's settings.  Costs nothing where SBD does not run.
 * @cib NULL: it is read. */
bool qm__watchdog_load(const qm_cib *cib, int64_t deadline, qm_watchdog *ret,
                       GError **error);

/* Publishes this node's watchdog, if @cib does not have it yet. */
bool qm__watchdog_publish(const qm_cib *cib, const char *self, int64_t deadline,
                          GError **error);
/* What @node has published last.  False: nothing, as with 0.5.0.  Pure. */
bool
qm__watchdog_published(const qm_cib *cib, const char *node, qm_watchdog *ret);
/* @node's as it was last seen, with the shorter of its wait then and now. */
bool qm__watchdog_of(const qm_cib *cib, const char *node, int64_t deadline,
                     qm_watchdog *ret, GError **error);

/* A wait for @node has begun or ended that proves nothing.  It stays in the CIB
 * until the node rejoins. */
typedef struct {
    qm_watchdog_flaw flaw; /* SOUND: there is no doubt */
    unsigned confirmed;    /* see qm_fencings; later ones count */
} qm_doubt;

qm_doubt qm__doubt_of(const qm_cib *cib, const char *node); /* pure */
bool qm__doubt_publish(const char *node, qm_doubt doubt, int64_t deadline,
                       GError **error);

/* May Pacemaker report a fencing that leaves the node running?  Pure. */
bool qm__watchdog_is_broken(const qm_watchdog *w);
/* Why no VM can fail over with this watchdog; NULL: it is no obstacle.  @cib
 * may be NULL.  Pure. */
const char *qm__watchdog_obstacle(const qm_cib *cib, const qm_watchdog *w);

#endif
