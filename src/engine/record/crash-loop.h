/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_RECORD_CRASH_LOOP_H
#define QM_RECORD_CRASH_LOOP_H

/*
 * Pacemaker restarts a guest that crashes at each boot without a pause, which
 * can use up the node's job slots.  So such a start fails instead: other nodes
 * are tried, and quickmigd retries with its back-off.
 */
#include "engine/engine.h"

/* The guest of the record @before has ended unexpectedly on this node. */
void qm__crash_loop_count(const qm_engine *e, const qm_record *before);
/* Fails at most once for each crash, so a retry always boots the VM. */
bool qm__crash_loop_check(qm_engine *e, GError **error);

#endif
