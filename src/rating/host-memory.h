/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_HOST_MEMORY_H
#define QM_HOST_MEMORY_H

/*
 * How much memory this host can give to guests.  All sizes are in MiB.
 */
#include "pacemaker/model/cib-model.h"

/* A line of /proc/meminfo, such as "MemTotal:"; 0: unknown. */
uint64_t qm__meminfo(const char *name);
/* RAM and swap, less the host's own share; UINT64_MAX: unknown.  The
 * utilization attribute "memory" of @node (may be NULL) raises it: that is how
 * an administrator chooses to overcommit. */
uint64_t qm__guest_memory_limit(const qm_cib_node *node);

#endif
