/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_EVACUATION_TIME_H
#define QM_EVACUATION_TIME_H

/*
 * Does the time suffice when all VMs of a node are stopped or migrated at once?
 * They share the link, and an action's timeout starts when Pacemaker launches
 * it, so Pacemaker must not launch more than can finish.  Pure.
 */
#include "pacemaker/model/cib-model.h"

#define QM_ESCALATION         "shutdown-escalation"
#define QM_ESCALATION_DEFAULT (20 * 60) /* s */

/* An action that copies the memory, and the property that limits it. */
typedef struct {
    const char *operation, *property, *what;
} qm_copy_action;

enum { QM_COPY_ACTIONS = 2 };
extern const qm_copy_action qm__copy_actions[QM_COPY_ACTIONS];

/* What runs on a node and is saved when it is stopped. */
typedef struct {
    const char *name;
    uint64_t rate;  /* bytes/s of its storage; 0: not measured yet */
    uint64_t link;  /* bytes/s of its network; 0: unknown */
    unsigned cpus;  /* 0: unknown */
    unsigned busy;  /* its load average, percent of them */
    GArray *memory; /* uint64_t: bytes of each VM, the largest first */
    uint64_t all;   /* their sum */
    int64_t work[QM_COPY_ACTIONS]; /* µs: the shortest time for copying */
} qm_node_load;

/* Without VMs. */
void qm__node_load_init(qm_node_load *l, const qm_cib *cib, const char *node);
void qm__node_load_clear(qm_node_load *l);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_node_load, qm__node_load_clear)
void qm__node_load_add(qm_node_load *l, const qm_cib *cib, const char *resource,
                       uint64_t memory, int64_t teardown);

/* How many actions Pacemaker launches at once, with @limit (0: its default). */
unsigned qm__node_load_launched(const qm_node_load *l, unsigned limit);
/* µs for the largest @n VMs. */
int64_t qm__node_load_time(const qm_node_load *l, unsigned n);
/* How many of @n actions finish in time; at least one. */
unsigned
qm__node_load_fitting(const qm_node_load *l, size_t action, unsigned n);

#endif
