/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_AGENT_SWAP_H
#define QM_AGENT_SWAP_H

/*
 * Replaces the agent ocf:heartbeat:VirtualDomain of a resource in place, so all
 * references to the resource stay valid.  VirtualDomain's own settings are kept
 * in an unused template.  Pure.
 */
#include "draft.h"
#include "vm-config.h"
#include "pacemaker/edit/draft.h"

#define QM_BEFORE_PREFIX                                                       \
    "before-" /* that template's id, before the resource's */

/* The id of the tag that stands for a template in constraints, before the
 * template's. */
#define QM_TEMPLATE_TAG "resources-of-"

/* @cib as if resource @id had its template's settings itself.  Unref it. */
qm_cib *qm__vd_flatten(const qm_cib *cib, const char *id);
/* Converts resource @plan->id.  Of @plan's operations, meta attributes and
 * utilization it adds those that the site has not set.  REFUSED: it is gone. */
bool qm__vd_replace(qm_draft *d, const qm_vm_config *plan, GError **error);
/* Undoes that, except for constraints. */
bool qm__vd_put_back(qm_draft *d, const char *id, GError **error);
/* Removes what was kept for that, if anything. */
void qm__vd_forget(qm_draft *d, const char *id);

#endif
