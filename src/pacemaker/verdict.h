/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_VERDICT_H
#define QM_PACEMAKER_VERDICT_H

/*
 * Has a fencing ended a node's boot?  Pure.
 */
#include "fence-devices.h"
#include "sbd.h"

/* A node in the CIB's status. */
typedef enum {
    QM_STANDING_UNSEEN, /* since the cluster started; or it is joining */
    QM_STANDING_MEMBER,
    QM_STANDING_UNCLEAN,
    QM_STANDING_SHUT_DOWN,
    QM_STANDING_FENCED, /* since it last joined */
    QM_STANDING_REMOVED,
} qm_standing;

qm_standing qm__standing(const qm_cib *cib, const char *node);

/* What has become of a boot.  The values are stored. */
typedef enum {
    QM_FATE_UNKNOWN,
    QM_FATE_UP,
    QM_FATE_LOST,
    QM_FATE_LEFT, /* cleanly, so its guests may run, and its sbd does not */
    QM_FATE_UNWATCHED, /* it was up when Pacemaker stopped on this node */
    /* Pacemaker has reported a fencing: */
    QM_FATE_UNPROVEN,
    QM_FATE_GONE,
} qm_fate;

typedef struct {
    char boot[64]; /* as the node has published it; "": not known */
    qm_fate fate;
    qm_fencings known; /* the history before the fencing; later, with it */
    bool counted;      /* @known is set */
    bool notified;     /* of a fencing that is not judged yet */
    unsigned certain;  /* it was no wait: 1 + the history's length then */
    /* From UNPROVEN on: */
    bool witnessed; /* this node saw it happen, so @boot is its last one */
    bool by_wait;   /* possibly */
    qm_watchdog_flaw flaw;
    unsigned early_s;  /* what the wait lacked */
    int64_t judged_at; /* monotonic µs */
    int64_t time_us;   /* wall clock, for people */
} qm_verdict;

/* What this node knows about another one. */
typedef struct {
    qm_verdict now;    /* its last known boot */
    qm_verdict before; /* the last one before that with a fencing */
} qm_node_notes;

/* One look at a node. */
typedef struct {
    qm_standing standing;
    const char *boot; /* that a member has published; may be NULL */
    bool own;         /* that is this node's boot */
    qm_fencings history;
    bool old_history; /* its last entry is older than the boot in question */
    qm_watchdog watchdog;
    qm_doubt doubt;
    bool watching;       /* by a reporter, which is notified of fencings */
    int64_t now, now_us; /* monotonic, and the wall clock */
} qm_sighting;

/* Judges a fencing that has no verdict yet.  @boot: the one in question; NULL:
 * the node's last one. */
void
qm__verdict_advance(qm_node_notes *n, const char *boot, const qm_sighting *s);
/* The verdict on @boot; NULL: none.  @s: what @n was just advanced with; NULL:
 * only a verdict that names @boot counts. */
const qm_verdict *
qm__verdict_on(const qm_node_notes *n, const char *boot, const qm_sighting *s);
/* What the CIB should say after that step. */
qm_doubt qm__verdict_doubt(const qm_node_notes *n, const qm_sighting *s);
/* How long until the node is certainly down, µs; 0: it is; -1: never.  @v may
 * be NULL. */
int64_t qm__verdict_delay(const qm_verdict *v, int64_t now);

/* A restart of Pacemaker publishes the same boot with another time.  Either may
 * be NULL or empty, which equals nothing. */
bool qm__same_boot(const char *one, const char *other);

#endif
