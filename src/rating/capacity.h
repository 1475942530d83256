/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CAPACITY_H
#define QM_CAPACITY_H

/*
 * Who has room for what: utilization of nodes and resources, and what would
 * become of a node's resources if it died.  Pure.
 */
#include <stdint.h>
#include "pacemaker/model/cib-model.h"
#include "pacemaker/model/status-model.h"

#define QM_CAPACITY_UNKNOWN (-1)

typedef struct {
    char *name;
    int64_t cpu, memory; /* capacity; UNKNOWN: not configured */
    bool usable;         /* online, not in standby or maintenance */
    int64_t cpu_used, memory_used;
} qm_capacity_node;

typedef struct {
    char *id;
    char *group;         /* that it is in; NULL: none */
    int64_t cpu, memory; /* what it needs; 0: nothing */
    int64_t priority;
    int node;    /* index of where it runs; -1: nowhere */
    bool vm;     /* ours */
    bool wanted; /* it shall run */
} qm_capacity_user;

typedef struct {
    GPtrArray *nodes; /* qm_capacity_node */
    GPtrArray *users; /* qm_capacity_user */
    char *strategy;   /* Pacemaker's placement-strategy */
} qm_capacity;

/* @cib: with its status; @monitor: crm_mon's XML. */
qm_capacity *qm__capacity_read(const qm_cib *cib, const qm_status *monitor);
void qm__capacity_free(qm_capacity *c);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_capacity, qm__capacity_free)

/* Does Pacemaker refuse a node that lacks room?  Only then processors can be
 * too few: guests share them, and compute more slowly. */
bool qm__capacity_is_counted(const qm_capacity *c);
/* Unless it does: the IDs, belonging to @c, of what runs on node @dead and
 * would find no memory on the others.  A node of unknown capacity has enough.
 * @ret_fix: a command, or NULL; the caller frees. */
GPtrArray *qm__capacity_without(const qm_capacity *c, int dead, char **ret_fix);
#define QM_NO_MEMORY "not enough capacity (memory) on the other nodes"

/* What a host with this much offers to guests: vCPUs and MiB. */
void qm__capacity_of_host(unsigned cpus, uint64_t memory, int64_t *ret_cpu,
                          int64_t *ret_memory);

#endif
