/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_CIB_H
#define QM_PACEMAKER_CIB_H

/*
 * Reading the CIB and the cluster's status.  cib-read.h evaluates the result.
 */
#include "base/timeouts.h"
#include "base/xml-walk.h"
#include "cib-given.h"
#include "cluster.h"

/* The whole CIB, as this node has it. */
bool qm__cib_query(int64_t deadline, char **ret_xml, GError **error);
/* The same, parsed.  @ret_doc owns @ret_root. */
bool qm__cib_load(int64_t deadline, xmlDoc **ret_doc, xmlNode **ret_root,
                  GError **error);
/* The status as crm_mon reports it, including inactive resources. */
bool qm__status_load(int64_t deadline, xmlDoc **ret_doc, xmlNode **ret_root,
                     GError **error);
/* The CIB, and the parameters that agents get on @node (NULL: this one).
 * @ret_xml may be NULL. */
bool qm__cluster_given(const char *node, int64_t deadline, char **ret_xml,
                       qm_given **ret, GError **error);
/* The VMs in it.  Pure. */
bool qm__cib_parse(const char *xml, const qm_given *given, GPtrArray **ret,
                   GError **error);

#endif
