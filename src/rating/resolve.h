/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_RESOLVE_H
#define QM_RESOLVE_H

/*
 * Does this host have what a VM refers to?  Changes nothing, and takes no lock.
 */
#include "virt/catalog.h"

/* For the checks of many VMs at one time. */
typedef struct {
    const qm_catalog *catalog;
    const GPtrArray *carriers; /* qm_carrier: what Pacemaker brings along with a
                                  VM is not checked */
    const char *sysfs;         /* "/sys", but for tests */
    int64_t deadline;
    /* Its own; NULL at first. */
    GHashTable *paths; /* those that were checked */
} qm_resolver;

void qm__resolver_clear(qm_resolver *resolver);
G_DEFINE_AUTO_CLEANUP_CLEAR_FUNC(qm_resolver, qm__resolver_clear)

typedef struct {
    char *problem; /* "disk vda: /vm/a.img does not exist here"; NULL: none */
    bool doubt;    /* a start may succeed all the same */
    bool path;     /* the problem is that of a path */
} qm_resolution;

/* Appends to @state what changes when the thing is replaced or repaired, and
 * nothing that changes when the VM runs.  The caller frees @ret->problem.
 * False: the resolver's deadline has passed. */
bool qm__resolve(qm_resolver *resolver, const qm_reference *reference,
                 GString *state, qm_resolution *ret);

#endif
