/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_CIB_H
#define QM_PACEMAKER_CIB_H

/*
 * Reading the CIB and the cluster's status.
 */
#include "base/timeouts.h"
#include "cib-given.h"
#include "cluster.h"
#include "pacemaker/model/cib-model.h"
#include "pacemaker/model/status-model.h"
#include "read-cache.h"

/* The whole CIB, as this node has it. */
bool qm__cib_query(int64_t deadline, char **ret_xml, GError **error);
/* The same, parsed; it becomes the snapshot.  For ownership, for polling, and
 * for changes that depend on it. */
bool qm__cib_load(int64_t deadline, qm_cib **ret, GError **error);
/* The CIB of the snapshot (read-cache.h), which is read if there is none. */
bool qm__cib_snapshot(int64_t deadline, qm_cib **ret, GError **error);
/* Parts of it, whose cost does not depend on the number of VMs: the properties,
 * the nodes and their membership, and one resource with its group or clone, or
 * all resources that are not VMs. */
bool qm__cib_load_resource(const char *id, int64_t deadline, qm_cib **ret,
                           GError **error);
bool qm__cib_load_without_vms(int64_t deadline, qm_cib **ret, GError **error);
/* Is this XPath predicate true for its root, or is that unknown?  Much cheaper
 * than reading it. */
bool qm__cib_may_match(const char *condition, int64_t deadline);
/* The status as crm_mon reports it, including inactive resources. */
bool qm__status_load(int64_t deadline, qm_status **ret, GError **error);
/* The snapshot's CIB, and the parameters that agents get on @node (NULL: this
 * one).  @ret_cib may be NULL. */
bool qm__cluster_given(const char *node, int64_t deadline, qm_cib **ret_cib,
                       qm_given **ret, GError **error);
/* One VM's parameters on this node, as OCF variables, or NULL if there is no
 * such VM.  Reads only its part of the CIB where that is enough. */
bool qm__resource_environment(const char *resource, int64_t deadline,
                              GStrv *ret, GError **error);
/* The VMs in it.  Pure. */
GPtrArray *qm__cib_vms(const qm_cib *cib, const qm_given *given);

#endif
