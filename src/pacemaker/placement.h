/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PLACEMENT_H
#define QM_PLACEMENT_H

/*
 * Where Pacemaker has a resource, and the constraints by which people ask it
 * for another place.
 */
#include <stdint.h>
#include "pacemaker/model/cib-model.h"
#include "pacemaker/model/status-model.h"

/* --- constraints --- */

/* What "move" and "ban" of crm, pcs and crm_resource leave behind. */
typedef struct {
    char *id;
    char *resource; /* the resource itself, or the group that it is in */
    char *node;     /* preferred; or banned */
    bool ban;
} qm_constraint;

/* Those that send @resource away from @self: another node is preferred, or
 * @self is banned.  GPtrArray of qm_constraint with a free function set. */
GPtrArray *
qm__placement_of_cib(const qm_cib *cib, const char *resource, const char *self);
/* Has Pacemaker stop @resource, and leave it so until somebody starts it. */
bool qm__placement_stop(const char *resource, int64_t deadline, GError **error);
/* Removes it.  It is gone already: success. */
bool qm__placement_clear(const qm_constraint *constraint, int64_t deadline,
                         GError **error);

/* --- history --- */

/* The nodes (of those that are there) whose history says that @resource was
 * moved from there to @self. */
bool qm__placement_arrivals(const char *resource, const char *self,
                            int64_t deadline, GStrv *ret_nodes, GError **error);
/* The pure part of it. */
bool qm__placement_parse_arrivals(const char *xml, const char *resource,
                                  const char *self, GStrv *ret_nodes,
                                  GError **error);

/* A VM that is moved in a direction that it has taken before, and whose move
 * Pacemaker interrupts, counts as stopped (2.1 and 3.0: the last time's
 * migrate_from passes for this one's), and is started where it does not run.
 * That is refused, and bans it from there.  Now that it was found running here,
 * this forgets such failures: it can be moved there. */
bool
qm__placement_forgive(const char *resource, int64_t deadline, GError **error);
/* The pure part of it: the nodes with such a failure. */
bool qm__placement_parse_refused(const char *xml, const char *resource,
                                 GStrv *ret_nodes, GError **error);

/* --- where things are --- */

typedef struct {
    bool found; /* the cluster has such a resource */
    bool ours;  /* ocf:quickmig:VirtualMachine */
    bool managed, failed, blocked;
    char *pending; /* "Migrating", "Starting" …; NULL: nothing goes on */
    GStrv nodes;   /* where it is active; more than one in a move */
} qm_placement;

typedef struct {
    bool found, online;
    bool standby;  /* runs nothing; also: is shut down */
    bool unusable; /* maintenance, unclean, or joining */
} qm_place;

/* The status of nodes and resources only. */
bool qm__placement_query(int64_t deadline, qm_status **ret, GError **error);
/* One look at the cluster's state, as Pacemaker knows it.  @ret_place may
 * be NULL. */
bool qm__placement_look(const char *resource, const char *node,
                        int64_t deadline, qm_placement *ret_placement,
                        qm_place *ret_place, GError **error);
/* The pure part of it. */
void qm__placement_of_status(const qm_status *status, const char *resource,
                             const char *node, qm_placement *ret_placement,
                             qm_place *ret_place);
void qm__placement_clear_look(qm_placement *placement);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_placement, qm__placement_clear_look)
/* The first node on which it is active; NULL: none. */
const char *qm__placement_node(const qm_placement *placement);

#endif
