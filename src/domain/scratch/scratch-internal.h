/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_DOMAIN_SCRATCH_INTERNAL_H
#define QM_DOMAIN_SCRATCH_INTERNAL_H

#include "domain/domxml-internal.h"
#include "scratch.h"

struct qm_scratch_xml {
    xmlDoc *doc;
    GPtrArray *disks; /* the element of each of qm_scratch.disks */
};

#endif
