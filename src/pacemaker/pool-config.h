/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_POOL_CONFIG_H
#define QM_PACEMAKER_POOL_CONFIG_H

/*
 * The vault pools in the CIB: cluster properties in a set of their own, which
 * Pacemaker ignores.
 */
#include "pacemaker/model/cib-model.h"

typedef struct {
    char *name;
    char *address;
} qm_pool;

/* GPtrArray of qm_pool, in the order in which they were added. */
GPtrArray *qm__pools_of(const qm_cib *cib);
/* NULL: there is none of this name. */
const qm_pool *qm__pool_named(const GPtrArray *pools, const char *name);
/* The pool of the vault at @address; NULL: it is in none. */
const qm_pool *qm__pool_of_vault(const GPtrArray *pools, const char *address);

/* @address NULL removes it. */
bool qm__pool_set(const char *name, const char *address, GError **error);

#endif
