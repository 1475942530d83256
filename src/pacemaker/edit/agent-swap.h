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

/* Converts resource @plan->id.  REFUSED: it cannot be done. */
bool qm__vd_replace(qm_draft *d, const qm_vm_config *plan, GError **error);
/* Undoes that, except for constraints. */
bool qm__vd_put_back(qm_draft *d, const char *id, GError **error);

#endif
