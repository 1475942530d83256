/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "cib-read.h"
#include "internal.h"
#include "probe-history.h"

static bool
found_running(const xmlNode *op)
{
    return op != NULL && qm__walk_has(op, "operation", "monitor") &&
           qm__walk_has(op, "interval", "0") &&
           qm__walk_has(op, "op-status", "0") &&
           qm__walk_has(op, "rc-code", "0");
}

char *
qm__probe_duplicate_find(xmlNode *cib, const char *resource, const char *node)
{
    xmlNode *last = qm__cib_action(cib, resource, node, "last");
    xmlNode *failure = qm__cib_action(cib, resource, node, "last_failure");
    g_autofree char *magic = NULL;

    if (!found_running(last) || !found_running(failure))
        return NULL;
    magic = qm__walk_get(failure, "transition-magic");
    if (magic == NULL)
        return NULL;
    return g_strdup_printf("/cib/status//lrm_rsc_op[@id='%s_last_failure_0' "
                           "and @transition-magic='%s']",
                           resource, magic);
}

bool
qm__probe_duplicate_remove(const char *xpath, int64_t deadline, GError **error)
{
    const char *request[] = {"delete", xpath, NULL};

    return qm__library_call(request, NULL, "remove a duplicate probe result",
                            deadline, NULL, error);
}
