/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_CLUSTER_NOTED_H
#define QM_PACEMAKER_CLUSTER_NOTED_H

/*
 * This node's verdicts on the other nodes' fencings.
 */
#include "verdict.h"

/* All zero: nothing is known. */
qm_node_notes qm__notes_load(const char *node);

/* For an action: it may ask again and again. */
typedef struct {
    const char *node;
    const char *boot; /* NULL: its last one */
    int64_t known_us; /* a fencing before that boot, as in qm_record */
    /* The answer: */
    qm_verdict verdict;     /* its fate is UNKNOWN if there is none */
    bool pending, removed;  /* a fencing is in progress; the CIB lacks it */
    qm_cib *cib;            /* without VMs */
    qm_node_notes unstored; /* all zero, unless they cannot be written */
} qm_inquiry;

/* Judges the node's fencing, unless that is done. */
bool qm__notes_inquire(qm_inquiry *q, int64_t deadline, GError **error);
void qm__inquiry_clear(qm_inquiry *q);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_inquiry, qm__inquiry_clear)

/* For the reporter: */

typedef struct {
    const char *fenced; /* a node whose fencing was just reported, or NULL */
    bool confirmed;     /* by stonith_admin --confirm */
    int64_t took_us;    /* at most; 0: not known */
    unsigned wait_s; /* the shortest one since before it began; it is updated */
    bool pending;    /* the answer: some fencing is in progress */
} qm_watch;

/* Brings the notes about all nodes up to date. */
bool qm__notes_update(qm_watch *w, int64_t deadline, GError **error);
/* The same, if @cib shows that they are not.  Failures are logged. */
void qm__notes_refresh(const qm_cib *cib, int64_t deadline);
/* Moves those in /run to /var, if that is writable again. */
void qm__notes_flush(void);
/* Pacemaker has stopped on this node, so it may miss how the others leave. */
void qm__notes_unwatch(int64_t deadline);

#endif
