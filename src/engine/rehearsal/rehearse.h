/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_REHEARSAL_REHEARSE_H
#define QM_REHEARSAL_REHEARSE_H

/*
 * Could this node boot the VM now?  See doc/guides/failover-readiness.md.
 */
#include "engine/engine.h"
#include "rating/readiness.h"

/* Opens @e, which serves nothing else.  Never NULL.  A file server that hangs
 * blocks it, so run it in a process that can be killed, and one at a time. */
qm_rehearsal *qm__engine_rehearse(qm_engine *e);
/* Removes what a killed rehearsal has left.  @uri NULL: the default libvirt. */
bool qm__rehearsal_sweep(const char *uri, int64_t deadline, GError **error);

#endif
