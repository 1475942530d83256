/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CIB_MODEL_H
#define QM_CIB_MODEL_H

/*
 * The CIB, parsed once.  Pure.  References are resolved, but rules are not
 * evaluated: for a resource's parameters on a node, see cib-given.h.
 */
#include "list.h"

#define QM_SCORE_INFINITY 1000000
#define QM_CONDITIONAL    (-QM_SCORE_INFINITY - 1)

/* An nvpair.  A list has those of all sets of one kind; see qm__attr(). */
typedef struct qm_attr {
    const struct qm_attr *next;
    const char *name, *value; /* never NULL */
    int64_t priority;         /* of its set; QM_CONDITIONAL: that has a rule */
    bool referenced;          /* by id-ref */
} qm_attr;

/* --- configuration ------------------------------------------------------- */

typedef struct qm_cib_node {
    const struct qm_cib_node *next;
    const char *name; /* never NULL */
    uint32_t id;      /* corosync's */
    bool remote;
    const qm_attr *attributes, *utilization;
} qm_cib_node;

typedef struct qm_cib_op {
    const struct qm_cib_op *next;
    const char *id, *name, *timeout, *on_fail;
    const qm_attr *params, *meta;
} qm_cib_op;

typedef enum {
    QM_RSC_PRIMITIVE,
    QM_RSC_TEMPLATE,
    QM_RSC_GROUP,
    QM_RSC_CLONE,
    QM_RSC_MASTER, /* a promotable clone before Pacemaker 2 */
    QM_RSC_BUNDLE,
} qm_rsc_kind;

typedef struct qm_cib_rsc {
    const struct qm_cib_rsc *next; /* only primitives are listed */
    qm_rsc_kind kind;
    const char *id; /* never NULL */
    const struct qm_cib_rsc *parent, *template;
    const struct qm_cib_rsc *earlier; /* the member before it in its group */
    const struct qm_cib_rsc *clone;   /* that it is in, also through a group */
    const char *group;                /* the id of its group */
    const char *class, *provider, *type; /* its template's, if it has one */
    bool vm, daemon; /* ocf:quickmig:VirtualMachine, ocf:quickmig:Node */
    bool fence;
    const qm_attr *params, *meta, *utilization; /* its own */
    const qm_cib_op *ops;
} qm_cib_rsc;

typedef struct qm_cib_expression {
    const struct qm_cib_expression *next;
    const char *attribute, *operation, *value;
} qm_cib_expression;

typedef struct qm_cib_rule {
    const struct qm_cib_rule *next;
    const char *id, *score;
    const qm_cib_expression *expressions; /* of nested rules, too */
    bool simple; /* one expression is its only condition */
} qm_cib_rule;

/* A member of a resource set, or of a tag. */
typedef struct qm_cib_ref {
    const struct qm_cib_ref *next;
    const char *id;
    unsigned set; /* its number in the constraint; the rest is the set's */
    bool sequential, require_all;
    const char *action, *role;
} qm_cib_ref;

typedef enum {
    QM_LOCATION,
    QM_COLOCATION,
    QM_ORDER,
    QM_TICKET,
    QM_TAG,
} qm_constraint_type;

typedef struct qm_cib_constraint {
    const struct qm_cib_constraint *next;
    qm_constraint_type type;
    const char *id, *rsc, *score;
    const char *node, *rsc_pattern, *resource_discovery; /* location */
    const char *with_rsc, *with_rsc_role;                /* colocation */
    const char *first, *first_action, *then, *then_action, *kind; /* order */
    const char *ticket;
    const qm_cib_rule *rules;
    const qm_cib_ref *refs;
} qm_cib_constraint;

typedef struct qm_fencing_level {
    const struct qm_fencing_level *next;
    const char *devices;
    const char *target; /* NULL: by a pattern or an attribute */
} qm_fencing_level;

/* --- status section ------------------------------------------------------ */

enum {
    QM_EXEC_UNKNOWN = -2,
    QM_EXEC_PENDING,
    QM_EXEC_DONE,
    QM_EXEC_TIMEOUT = 2
};

/* An agent's exit codes, by OCF 1.1. */
enum { QM_RC_NOT_INSTALLED = 5, QM_RC_NOT_RUNNING = 7 };

/* An action in a node's history. */
typedef struct qm_cib_action {
    const struct qm_cib_action *next;
    const char *resource, *provider, *type; /* as it was configured then */
    const char *id, *operation, *migrate_target, *exit_reason, *magic;
    int status; /* QM_EXEC_* */
    int rc;     /* -1 here and below: not recorded */
    int64_t interval_ms, duration_ms;
    int64_t time_s; /* since 1970, by its node's clock */
} qm_cib_action;

typedef struct qm_node_state {
    const struct qm_node_state *next;
    const char *name; /* never NULL */
    bool online;      /* a member whose controller takes part */
    bool joined, expected_up, expected_down, remote;
    bool has_history;          /* if only an empty one; a fencing erases it */
    const qm_attr *attributes; /* transient */
    const qm_cib_action *history;
} qm_node_state;

/* --- all of it ----------------------------------------------------------- */

typedef struct {
    const char *text; /* input for the scheduler */
    const char *schema;
    int64_t epoch;   /* counts the changes of the configuration */
    int64_t updates; /* and those of the status since the last one */
    bool quorum;
    const char *property_set; /* the id of the first one */
    const qm_attr *properties, *rsc_defaults, *op_defaults;
    const qm_cib_node *nodes;
    const qm_cib_rsc *primitives;
    const qm_cib_constraint *constraints, *tags;
    const qm_fencing_level *levels;
    const qm_node_state *states;
    GHashTable *resources; /* id to qm_cib_rsc, of every kind */
    GHashTable *ids;       /* all that the configuration uses, but for nodes */
    qm_arena *arena;
} qm_cib;

/* @text may be one section.  CORRUPT. */
bool qm__cib_parse(const char *text, qm_cib **ret, GError **error);
qm_cib *qm__cib_ref(const qm_cib *cib);
void qm__cib_unref(qm_cib *cib);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_cib, qm__cib_unref)

/* Lookups return NULL for what is not there. */

/* The value of the highest priority. */
const char *qm__attr(const qm_attr *list, const char *name);
/* The same without sets that have a rule, for the cluster's defaults. */
const char *qm__attr_unconditional(const qm_attr *list, const char *name);
const char *qm__cib_property(const qm_cib *cib, const char *name);
/* By its placement-strategy. */
bool qm__cib_counts_capacity(const qm_cib *cib);
/* Is fencing enabled? */
bool qm__cib_fences(const qm_cib *cib);
/* A boolean property. */
bool qm__cib_flag(const qm_cib *cib, const char *name, bool otherwise);

/* Pacemaker ignores the case of names. */
const qm_cib_node *qm__cib_node(const qm_cib *cib, const char *name);
const char *
qm__cib_permanent(const qm_cib *cib, const char *node, const char *name);
const char *
qm__cib_transient(const qm_cib *cib, const char *node, const char *name);
/* A resource's non-recurring action.  @which: "last" or "last_failure". */
const qm_cib_action *qm__cib_action(const qm_cib *cib, const char *resource,
                                    const char *node, const char *which);

const qm_cib_rsc *qm__cib_primitive(const qm_cib *cib, const char *id);
/* @provider NULL: any. */
bool qm__rsc_is_a(const qm_cib_rsc *r, const char *class, const char *provider,
                  const char *type);
/* Is @id that of @r, or of a group or clone that it is in? */
bool qm__rsc_within(const qm_cib_rsc *r, const char *id);
/* Its own, its template's, its group's or clone's, or the default. */
const char *
qm__cib_meta(const qm_cib *cib, const qm_cib_rsc *r, const char *name);
/* By its target-role. */
bool qm__cib_is_stopped(const qm_cib *cib, const qm_cib_rsc *r);
/* By its meta attributes and the cluster's maintenance mode. */
bool qm__cib_is_managed(const qm_cib *cib, const qm_cib_rsc *r);
/* These three: its own, or its template's. */
const char *qm__rsc_param(const qm_cib_rsc *r, const char *name);
const char *qm__rsc_utilization(const qm_cib_rsc *r, const char *name);
const qm_cib_op *qm__rsc_op(const qm_cib_rsc *r, const char *name);
/* In ms; the default if @op is NULL or has none; -1: invalid. */
int64_t qm__cib_op_timeout(const qm_cib *cib, const qm_cib_op *op);

/* "30s", "5min", "1500ms", "20": ms; -1: no such thing. */
int64_t qm__cib_time(const char *text);
/* "-5", "INFINITY": up to a million either way; NULL, no number: 0. */
int64_t qm__cib_score(const char *text);
/* true, yes, on, y, 1; NULL: @otherwise. */
bool qm__cib_bool(const char *text, bool otherwise);
/* Is it the promoted role, or its action? */
bool qm__names_promoted(const char *text);

#endif
