/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_BLOCKER_H
#define QM_OPS_BLOCKER_H

/*
 * What keeps Pacemaker from starting a resource.  Pure.
 *
 * Cluster options and location rules are taken from crm_mon's XML (@monitor),
 * where Pacemaker has already evaluated them.
 */
#include "pacemaker/model/cib-model.h"
#include "pacemaker/model/status-model.h"

typedef enum {
    /* of the whole cluster */
    QM_BLOCKER_NO_DC,
    QM_BLOCKER_NO_QUORUM,
    QM_BLOCKER_MAINTENANCE,
    QM_BLOCKER_STOP_ALL,
    QM_BLOCKER_NO_FENCE_DEVICE,
    QM_BLOCKER_FENCING_FAILED,
    QM_BLOCKER_FENCING_PENDING,
    /* of one resource */
    QM_BLOCKER_UNMANAGED,
    QM_BLOCKER_DEPENDENCY,
    /* of each node; the later, the more specific to the resource */
    QM_BLOCKER_OFFLINE,
    QM_BLOCKER_STANDBY,
    QM_BLOCKER_CONSTRAINT,
    QM_BLOCKER_INELIGIBLE,
    QM_BLOCKER_CAPACITY,
} qm_blocker_kind;

typedef struct {
    qm_blocker_kind kind;
    char *text;
    char *fix;      /* a command */
    char *node;     /* that it is about; NULL: not a single one */
    bool each_node; /* it lists a reason for each node without a failed start */
    bool undefined; /* the node lacks a utilization attribute altogether */
} qm_blocker;

/* The fix while a recovery is in progress. */
#define QM_NO_FIX "# nothing to do: the recovery is in progress"

/* Takes @text and @fix. */
qm_blocker *qm__blocker_new(qm_blocker_kind kind, char *text, char *fix);
void qm__blocker_free(qm_blocker *blocker);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_blocker, qm__blocker_free)
/* For JSON: "no-quorum". */
const char *qm__blocker_name(qm_blocker_kind kind);
/* Does it normally end within seconds, without an administrator? */
bool qm__blocker_is_transient(const qm_blocker *blocker);
/* Is it unknown here whether the unreachable nodes are still running? */
bool qm__blocker_is_partition(const qm_blocker *blocker);

/* Why nothing at all is started; NULL: no such reason. */
qm_blocker *qm__blocker_of_cluster(const qm_cib *cib, const qm_status *monitor);
/* The command for a node that is lost and not fenced; the caller frees. */
char *qm__fencing_fix(const char *node, bool failed);
/* The command that gives @node what it lacks for @resource, by the @reason that
 * it has published or that libvirt gave; NULL: none is known.  It ends in a
 * comment.  The caller frees. */
char *qm__host_fix(const char *reason, const char *node, const char *resource);

/* Why @node takes no resource at all; NULL: it does. */
qm_blocker *
qm__blocker_of_node_state(const qm_cib *cib, const qm_status_node *node);
/* Why Pacemaker does not manage this resource in a working cluster. */
qm_blocker *
qm__blocker_of_unmanaged(const qm_cib *cib, const qm_status *monitor,
                         const qm_status_rsc *status);

/* Why the stopped @resource is not started in a working cluster; NULL: unknown,
 * or only because of the nodes in @failed, where its start has failed. */
qm_blocker *
qm__blocker_of_resource(const qm_cib *cib, const qm_status *monitor,
                        const char *resource, const char *const *failed);

/* The nodes on which the running @resource could not be started after a
 * node failure: qm_blocker, each with its node. */
GPtrArray *qm__blockers_of_failover(const qm_cib *cib, const qm_status *monitor,
                                    const char *resource);

#endif
