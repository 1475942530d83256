/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_UPLINKS_H
#define QM_UPLINKS_H

/*
 * What a node publishes about the uplinks of its guest networks.  Pure.
 *
 * A network without an uplink (NAT, or a bridge with only guests on it) is not
 * listed.
 */
#include "pacemaker/model/published.h"

#define QM_TOLD_UPLINKS "quickmig-uplinks"

typedef struct {
    char *network;  /* bridge, libvirt network or device, by its name there */
    char *problem;  /* "no carrier on eth2, the uplink of bridge br5"; NULL: it
                       has carrier */
    GPtrArray *vms; /* char *: resources that use it, wherever they run; only
                       with a problem */
} qm_uplink;

/* An empty array that owns its qm_uplink. */
GPtrArray *qm__uplinks_new(void);
/* Records that @resource uses @network.  @problem may be NULL. */
void qm__uplinks_add(GPtrArray *uplinks, const char *network,
                     const char *problem, const char *resource);
/* NULL: it is not listed. */
qm_uplink *qm__uplinks_find(const GPtrArray *uplinks, const char *network);
/* The attribute's value; NULL: there are none.  The caller frees. */
char *qm__uplinks_format(const GPtrArray *uplinks);
/* The reverse.  @text may be NULL or unreadable.  Never NULL; unref it. */
GPtrArray *qm__uplinks_parse(const char *text);

/* The problem of a network of @resource on @node; NULL: none.  The caller
 * frees. */
char *qm__uplinks_problem(const qm_told *told, const char *node,
                          const char *resource);
/* Does @node report an uplink with carrier for @network? */
bool qm__uplinks_have_carrier(const qm_told *told, const char *node,
                              const char *network);

#endif
