/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_STATUS_MODEL_H
#define QM_STATUS_MODEL_H

/*
 * The cluster's status as crm_mon and crm_simulate report it, parsed once.
 * Pure.
 */
#include "list.h"

typedef struct qm_status_node {
    const struct qm_status_node *next;
    const char *name; /* never NULL */
    uint32_t id;      /* corosync's */
    bool online, pending, unclean, shutdown;
    bool standby, standby_onfail, maintenance;
    bool red;              /* its health */
    const char *container; /* the resource of a guest node */
} qm_status_node;

/* A group, clone or bundle has only an id and a parent. */
typedef struct qm_status_rsc {
    const struct qm_status_rsc *next; /* only primitives are listed */
    const struct qm_status_rsc *parent;
    const char *id;
    bool group, cloned;
    const char *agent; /* "ocf:quickmig:Node" */
    bool vm;           /* ocf:quickmig:VirtualMachine */
    bool fence;
    const char *role, *target_role;
    const char *doing; /* "Migrating"; NULL: no action is in progress */
    bool active, failed, blocked, managed, orphaned;
    const qm_status_node *nodes; /* where it is active; only name and id */
} qm_status_rsc;

typedef enum {
    QM_STATUS_BAN,       /* by the constraint or rule @id */
    QM_STATUS_THRESHOLD, /* its migration-threshold is reached */
    QM_STATUS_TICKET,    /* @id is granted, and not in standby */
    QM_STATUS_FENCED,    /* the newest fencing comes first */
    QM_STATUS_FENCING_FAILED,
} qm_status_fact_kind;

typedef struct qm_status_fact {
    const struct qm_status_fact *next;
    qm_status_fact_kind kind;
    const char *id, *resource, *node;
    const char *completed; /* of a fencing */
} qm_status_fact;

typedef struct {
    bool summary;               /* it has the next three lines */
    bool dc, quorum, no_quorum; /* without a DC, the quorum is not known */
    bool ignores_quorum, maintenance, stop_all, opt_in;
    bool fencing, no_fencing;
    const qm_status_node *hosts;    /* can run VMs */
    const qm_status_node *remotes;  /* remote and guest nodes */
    const qm_status_rsc *resources; /* each instance of a clone is one */
    const qm_status_fact *facts;
    GHashTable *by_id; /* the first qm_status_rsc, of every kind */
    qm_arena *arena;
} qm_status;

/* CORRUPT. */
bool qm__status_parse(const char *text, qm_status **ret, GError **error);
void qm__status_free(qm_status *s);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_status, qm__status_free)

/* NULL: there is none, or no @s. */
const qm_status_node *qm__status_host(const qm_status *s, const char *name);
const qm_status_rsc *qm__status_primitive(const qm_status *s, const char *id);
/* @node NULL: anywhere. */
bool qm__status_runs_on(const qm_status_rsc *r, const char *node);
/* By its target-role. */
bool qm__status_is_wanted(const qm_status_rsc *r);
/* Has the last attempt to fence @node failed?  Not if it is known to have ended
 * before @since_us. */
bool qm__fencing_failed_since(const qm_status *s, const char *node,
                              int64_t since_us);
bool qm__any_fenced_since(const qm_status *s, int64_t since_us);

#endif
