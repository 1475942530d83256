/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CIB_GIVEN_H
#define QM_CIB_GIVEN_H

/*
 * Resources' parameters as Pacemaker gives them to their agents on one node:
 * with what they inherit from templates, groups and clones, from sets that are
 * referred to, and by rules.  Pacemaker itself says so.
 */
#include <stdint.h>
#include <quickmig/error.h>
#include "config/params.h"
#include "pacemaker/model/cib-model.h"

/* Names and values of parameters, by resource; of quickmig's agents only. */
typedef GHashTable qm_given;

/* @cib: the whole CIB, as text.  It is not asked of a cluster.  NOT_FOUND: it
 * has no such node. */
bool qm__cib_given(const char *cib, const char *node, int64_t deadline,
                   qm_given **ret, GError **error);
/* The same without the scheduler, if all parameters are as protect writes them;
 * else NULL.  Pure. */
qm_given *qm__given_literal(const qm_cib *cib);
/* Whichever of the two applies. */
bool qm__given_of(const qm_cib *cib, const char *node, int64_t deadline,
                  qm_given **ret, GError **error);
void qm__given_free(qm_given *given);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_given, qm__given_free)

/* What Pacemaker's scheduler would do with this CIB, as a graph in XML. */
bool qm__cib_graph(const char *cib, int64_t deadline, char **ret_graph,
                   GError **error);

/* One parameter; NULL: the agent is not told it.  @given may be NULL. */
const char *
qm__given_get(const qm_given *given, const char *resource, const char *name);
/* A parameter of quickmigd's resource, ocf:quickmig:Node; NULL: not set. */
const char *qm__given_setting(const qm_given *given, const char *name);
/* A VM's parameters, parsed; unref it.  NULL: no such resource. */
qm_config *qm__given_config(const qm_given *given, const char *resource);
/* The agent's environment: OCF_RESKEY_NAME=VALUE.  NULL: no such resource. */
GStrv qm__given_environment(const qm_given *given, const char *resource);

#endif
