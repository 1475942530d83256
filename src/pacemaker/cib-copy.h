/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#ifndef QM_CIB_COPY_H
#define QM_CIB_COPY_H

/*
 * The node's resident copy of the CIB (client/client-serve.c).  It is as
 * current as a query, and spares Pacemaker the compression of the whole CIB.
 */
#include <stdint.h>

/* The CIB is quiet if it has no such action, and has not changed for so long.
 */
#define QM_CIB_PENDING                                                         \
    "/cib/status/node_state/lrm/*/*/lrm_rsc_op[@op-status='-1']"
#define QM_CIB_QUIET_US 150000

/* Turns this process into the one that keeps it.  Returns only on failure, with
 * an exit code. */
int qm__cib_copy_main(void);
/* As qm__library_call().  False: Pacemaker has to be asked, because the copy
 * does not serve that request or caller, or has not answered within a second.
 */
bool
qm__cib_copy_ask(const char *const *request, int64_t deadline, char **ret_out);

#endif
