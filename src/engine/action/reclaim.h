/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ACTION_RECLAIM_H
#define QM_ACTION_RECLAIM_H

/*
 * A guest that runs on this node although the record does not say so.
 */
#include "engine/engine-private.h"

/* With the VM's lock, after e->record was read: if that guest is the only
 * copy, the record becomes RUNNING on this node.  The guest is not touched,
 * unless an interrupted direct migration has left it paused.
 * @monitor: REFUSED instead, while its resource is not managed. */
bool qm__engine_reclaim(qm_engine *e, bool monitor, GError **error);

/* With the VM's lock, after its vault has moved from the address @former to
 * @e's: this node's note and gates get the new one.  May be repeated. */
bool qm__engine_follow_vault(qm_engine *e, const char *former, GError **error);

#endif
