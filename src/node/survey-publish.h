/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_NODE_SURVEY_PUBLISH_H
#define QM_NODE_SURVEY_PUBLISH_H

/*
 * What one survey has found, and how it becomes node attributes.
 */
#include "node/reconcile/attributes.h"
#include "pacemaker/cluster.h"
#include "survey.h"

/* Machine type of a VM that runs here, if its XML says "q35".  It stays when
 * the VM leaves: nobody reads it then, and each change costs. */
#define TOLD_MACHINE "quickmig-machine-"
/* The same of its CPU, as qm__cpu_line_of_guest(). */
#define TOLD_GUEST_CPU "quickmig-guest-cpu-"

typedef struct {
    const char *dir; /* /run/quickmig/survey */
    char *self;      /* this node's name */
    int64_t deadline;
    qm_cluster *cluster;
    qm_cib *cib;
    qm_told *told;
    qm_given *given;
    qm_spread *plan;        /* NULL: not known */
    GPtrArray *vms;         /* survey_vm */
    GPtrArray *uplinks;     /* qm_uplink */
    GHashTable *rehearsals; /* resource -> qm_rehearsal */
    qm_host_view *view;
    qm_attr_batch *batch; /* the attributes that it changes */
    qm_node_facts steady; /* of view: see qm__facts_steady_memory() */
} survey;

/* Tells which VMs would come to this node.  It may set s->plan on failure, too.
 */
bool survey_spread(survey *s, GError **error);
/* Evens out the nodes' load, if it is to and this node's turn. */
void survey_balance(const survey *s);
/* Checks the references of its VMs.  Unref @ret_catalog. */
bool survey_check(const survey *s, qm_catalog **ret_catalog, GError **error);
/* Once in each survey: drops the results of deleted VMs, publishes the others
 * and lists what is due.  Returns resource -> qm_rehearsal; unref it. */
GHashTable *survey_rehearsals(const survey *s);
/* Starts to migrate the VMs that are cut off here and have protect_networks. */
void survey_evacuate(const survey *s);

/* Adds the attribute @prefix@name to s->batch; @value NULL deletes it. */
void survey_tell(const survey *s, const char *prefix, const char *name,
                 const char *value);
/* False: they have not changed enough. */
bool survey_tell_facts(const survey *s);
/* Should @resource (NULL: any VM) run, but runs nowhere? */
bool survey_has_stranded(const survey *s, const char *resource);
/* As @node has published them; NULL: it has not.  The caller frees. */
qm_node_facts *survey_facts_of(const survey *s, const char *node);

/* Lifts the bans of VMs that have no other node left. */
void survey_reconsider(const survey *s);
/* Whether each VM can run here, and why not. */
void survey_tell_verdicts(const survey *s);
/* survey-limits.c */
void survey_limits(const survey *s);

#endif
