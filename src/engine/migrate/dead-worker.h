/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_MIGRATE_DEAD_WORKER_H
#define QM_MIGRATE_DEAD_WORKER_H

/*
 * A destination's worker that is killed leaves its gates, and perhaps a paused
 * domain.  If the source rolls back, Pacemaker runs no stop that removes them.
 */
#include "engine/engine.h"

/* Has a worker, dead or alive, prepared this node for a VM that it does not own
 * yet? */
bool qm__worker_is_receiving(const uint8_t *uuid);
/* The resources for which a worker has died here.  The caller frees. */
GStrv qm__dead_workers(void);
/* BUSY: the migration is not over. */
bool qm__dead_worker_clean_up(qm_engine *e, GError **error);

#endif
