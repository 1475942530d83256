/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "cib-read.h"
#include "failover.h"
#include "internal.h"

bool
qm__cluster_no_failover(int64_t deadline, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root, *dc, *node = NULL;

    if (!qm__status_load(deadline, &doc, &root, NULL))
        return true;
    dc = qm__cib_next(root, NULL, "current_dc");
    if (dc != NULL && qm__walk_has(dc, "with_quorum", "false"))
        return true; /* this partition recovers nothing */
    while ((node = qm__cib_next_host(root, node)) != NULL) {
        g_autofree char *name = qm__walk_get(node, "name");

        if (!qm__walk_has(node, "unclean", "true"))
            continue;
        g_set_error(error, QM_ERROR, QM_ERROR_CANCELLED,
                    "the failover of node %s is waiting", name);
        return false;
    }
    return true;
}
