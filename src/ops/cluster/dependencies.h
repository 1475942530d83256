/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_OPS_DEPENDENCIES_H
#define QM_OPS_DEPENDENCIES_H

/*
 * The mandatory orders and colocations on which a primitive depends.  Pure.
 */
#include "pacemaker/model/cib-model.h"

typedef enum { QM_AFTER, QM_WITH, QM_APART } qm_relation;

typedef struct {
    qm_relation how;
    char *other;
    char *source;           /* "constraint ID", "group ID" */
    bool promoted;          /* @other must be */
    const char *constraint; /* its ID, belonging to the CIB; NULL: a group */
} qm_dependency;

/* GArray of qm_dependency, those of @primitive's group included. */
GArray *qm__dependencies_read(const qm_cib *cib, const qm_cib_rsc *primitive);

#endif
