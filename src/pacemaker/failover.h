/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_FAILOVER_H
#define QM_FAILOVER_H

/*
 * Pacemaker fences and recovers nothing before the actions in progress end.
 */
#include <stdbool.h>
#include <stdint.h>
#include <quickmig/error.h>

/* CANCELLED: a node has failed and is not fenced yet.  true also when Pacemaker
 * does not answer. */
bool qm__cluster_no_failover(int64_t deadline, GError **error);

#endif
