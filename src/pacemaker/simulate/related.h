/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_PACEMAKER_RELATED_H
#define QM_PACEMAKER_RELATED_H

/*
 * Which primitives a constraint refers to, and which of them can affect each
 * other.  Pure.
 */
#include "pacemaker/model/cib-model.h"

typedef struct qm_related qm_related;

qm_related *qm__related_read(const qm_cib *cib);
void qm__related_free(qm_related *r);
G_DEFINE_AUTOPTR_CLEANUP_FUNC(qm_related, qm__related_free)

/* Are they the same, or connected through groups, colocations or mandatory
 * orders?  Clones connect nothing: they run on all nodes at once. */
bool qm__related(const qm_related *r, const char *a, const char *b);
/* Does @constraint refer to @primitive or a member of its group, also by a
 * set, clone, tag or template?  @ret_clone: it refers to a clone. */
bool
qm__related_refers(const qm_related *r, const qm_cib_constraint *constraint,
                   const char *primitive, bool *ret_clone);
/* Does this location constraint apply to @primitive, also by a pattern? */
bool qm__location_applies(const qm_cib *cib, const qm_cib_constraint *location,
                          const char *primitive);
/* Does resource-discovery let Pacemaker probe @primitive on @node?  A rule is
 * taken to allow it. */
bool qm__is_discovered_on(const qm_cib *cib, const char *primitive,
                          const char *node);
/* Is it an order that never restarts anything? */
bool qm__order_is_optional(const qm_cib_constraint *constraint);

#endif
