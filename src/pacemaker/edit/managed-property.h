/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_MANAGED_PROPERTY_H
#define QM_MANAGED_PROPERTY_H

/*
 * A cluster property that quickmig maintains until the administrator sets it.
 */
#include "draft.h"

/* @value 0 removes it.  @draft is created at the first change. */
void qm__managed_property_set(const qm_cib *cib, qm_draft **draft,
                              const char *name, unsigned value);

#endif
