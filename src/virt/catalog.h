/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CATALOG_H
#define QM_CATALOG_H

/*
 * The secrets, nwfilters, volumes and networks that VMs refer to, as this
 * host's libvirt has them.  Changes nothing: no pool is started or refreshed.
 */
#include <stdint.h>
#include "domain/references.h"

typedef struct {
    char *problem;  /* "nwfilter web is not defined here"; NULL: none */
    bool doubt;     /* a start may succeed all the same */
    GString *state; /* differs when the object has changed */
    char *path;     /* of a volume; NULL: unknown */
    /* What a network is connected to; NULL: nothing. */
    char *bridge;
    GStrv links;
} qm_catalog_entry;

typedef GHashTable qm_catalog;

/* Looks up each of @references that is one of libvirt's objects, once.
 * IO, TIMEOUT. */
bool qm__catalog_read(const char *uri, const GPtrArray *references,
                      int64_t deadline, qm_catalog **ret, GError **error);
/* NULL: it is not one of libvirt's objects, or was not looked up. */
const qm_catalog_entry *
qm__catalog_get(const qm_catalog *catalog, const qm_reference *reference);

#endif
