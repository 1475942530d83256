/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_RECONCILE_DECIDE_H
#define QM_RECONCILE_DECIDE_H

/*
 * From what a node observes to the changes that it makes.  Pure.  Times are
 * monotonic µs.  See doc/internals/reconciler.md.
 */
#include "base/timeouts.h"
#include "memory.h"
#include "pacemaker/migration-history.h"
#include "reconcile.h"

#define QM_RECONCILE_PERIOD_S 30 /* while all is well */

#define QM_CHECK_VALID (40 * QM_S) /* a check of lost storage takes a while */

typedef enum {
    QM_FAILED_NOT,
    QM_FAILED_UNKNOWN, /* Pacemaker has no result at the moment */
    QM_FAILED_OUTAGE,
    QM_FAILED_OTHER,
    QM_FAILED_PROBE,   /* before quickmig was installed here */
    QM_FAILED_PROTECT, /* the probe that protect has waited for */
} qm_failed_start;

typedef enum {
    QM_DO_CHECK = 1 << 0,       /* check its storage */
    QM_DO_DEDUPLICATE = 1 << 1, /* remove the duplicate result of a probe */
    QM_DO_RETRY_STOP = 1 << 2,
    QM_DO_RETRY_START = 1 << 3,
    QM_DO_FINISH = 1 << 4, /* an interrupted command */
    QM_DO_POWER_OFF = 1 << 5,
    QM_DO_MIGRATE = 1 << 6,
    QM_DO_END_REBOOT = 1 << 7,
    QM_DO_END_MOVE = 1 << 8,
} qm_change;

typedef struct {
    const char *resource;
    /* From Pacemaker: */
    bool calm;   /* managed, not failed, and on one node at most */
    bool active; /* on any node */
    bool wanted; /* by its target-role */
    bool sticks; /* where it runs, even if this node becomes eligible */
    bool duplicate;
    bool obstacle;  /* this node's survey has found one */
    bool abandoned; /* by a command or a worker that has died */
    bool rebooting; /* the settings of quickmig reboot are in the CIB */
    bool moving;    /* so is the constraint of quickmig move */
    qm_failed_start failed;
    /* From this node: */
    bool here;           /* it has a QEMU */
    bool suspect;        /* a gate or a monitor has seen the guest wait */
    bool server_is_back; /* since the last check found it hanging */
    bool postponed, may_stop;
    bool fails_over; /* on_storage_loss=failover */
    int64_t delay;   /* reconnect_limit */
    qm_access storage;
    /* From the others: */
    bool lost_elsewhere;
    bool has_destination; /* the scheduler would use a node that has access */

    qm_memo memo;     /* updated by the decision */
    unsigned changes; /* its result: qm_change */
} qm_vm_view;

typedef enum { QM_FENCE_NO, QM_FENCE_ANNOUNCED, QM_FENCE_REQUESTED } qm_fence;
typedef enum { QM_RIVAL_NONE, QM_RIVAL_YIELDS, QM_RIVAL_FIRST } qm_rival;

typedef struct {
    int64_t now;
    GPtrArray *vms;             /* qm_vm_view */
    bool idle;                  /* Pacemaker */
    const char *fence_obstacle; /* why this node must stay; NULL: it may go */
    qm_migration_history history;
    qm_rival rival;        /* another node has announced its fencing */
    const char *no_daemon; /* a node where quickmigd's start has failed */

    qm_backoff daemon; /* of those starts; updated by the decision */
    bool retry_daemon;
    qm_fence fence;        /* of this node; updated by the decision */
    const char *waits_for; /* a VM that keeps it from being fenced; or NULL */
    bool prune_history;    /* remove the finished migrations */
    unsigned migrations;   /* qm_migrations: requested; then, to be started */
    unsigned next_s;       /* until the next pass */
} qm_node_view;

void qm__reconcile_decide(qm_node_view *node);

/* The guest runs here, has lost a disk, and may fail over. */
bool qm__is_lost_here(const qm_vm_view *vm, int64_t now);
/* Another node has lost it, and this one has had access for long enough. */
bool qm__can_take_over(const qm_vm_view *vm, int64_t now);

#endif
