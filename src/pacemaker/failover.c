/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "cib-read.h"
#include "failover.h"
#include "internal.h"

bool
qm__cluster_no_failover(int64_t deadline, GError **error)
{
    static const char *const argv[] = {"crm_mon", "--one-shot",
                                       "--output-as=xml", NULL};
    g_autoptr(xmlDoc) doc = NULL;
    g_autofree char *text = NULL;
    xmlNode *dc, *node = NULL;
    int code;

    if (!qm__tool_run(argv, NULL, deadline, &code, &text, NULL, NULL) ||
        code != 0 || !qm__walk_parse(text, "the cluster's state", &doc, NULL))
        return true;
    dc = qm__cib_next(xmlDocGetRootElement(doc), NULL, "current_dc");
    if (dc != NULL && qm__walk_has(dc, "with_quorum", "false"))
        return true; /* this partition recovers nothing */
    while ((node = qm__cib_next_host(xmlDocGetRootElement(doc), node)) !=
           NULL) {
        g_autofree char *name = qm__walk_get(node, "name");

        if (!qm__walk_has(node, "unclean", "true"))
            continue;
        g_set_error(error, QM_ERROR, QM_ERROR_CANCELLED,
                    "the failover of node %s is waiting", name);
        return false;
    }
    return true;
}
