/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_INTEGRITY_SHARED_DISKS_H
#define QM_INTEGRITY_SHARED_DISKS_H

/*
 * ownership.h, for the agent's actions.
 */
#include "domain/disks.h"
#include "engine/engine.h"

/* Before a stopped VM starts.  REFUSED: its storage belongs to another VM.
 * Failovers and migrations are not checked: the VM has its storage already. */
bool qm__engine_may_use_storage(qm_engine *e, GError **error);
/* Is @file in the chain of a disk of another VM of the cluster? */
bool qm__engine_belongs_to_other(qm_engine *e, const qm_disk *file);
/* REFUSED: another configured resource has started this VM on this node, so
 * this resource must neither report nor touch the domain. */
bool qm__engine_is_own_vm(qm_engine *e, GError **error);

#endif
