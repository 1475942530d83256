/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_ENGINE_SPEED_LIMIT_H
#define QM_ENGINE_SPEED_LIMIT_H

/*
 * The bandwidth limit of a migration, from migration_speed of its VM and of its
 * node, and from the --bandwidth of the command that causes it.
 */
#include "engine/engine-private.h"

/* For a copy that must end at @until.  Returns bytes/s; 0: no limit. */
uint64_t qm__speed_limit_begin(qm_engine *e, int64_t until);
/* Passes changes on to e->save.live.  @until: the same. */
void qm__speed_limit_update(qm_engine *e, int64_t until);

#endif
