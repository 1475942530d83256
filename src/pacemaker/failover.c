/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "base/fail.h"
#include "failover.h"
#include "internal.h"

bool
qm__cluster_no_failover(int64_t deadline, GError **error)
{
    g_autoptr(qm_status) status = NULL;

    /* A partition without quorum recovers nothing. */
    if (!qm__status_load(deadline, &status, NULL) || status->no_quorum)
        return true;
    QM_EACH (n, status->hosts)
        if (n->unclean)
            return qm__fail(error, QM_ERROR_CANCELLED,
                            "the failover of node %s is waiting", n->name);
    return true;
}
