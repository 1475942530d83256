/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/cause.h"
#include "node-failures.h"
#include "base/each.h"

void
qm__node_failure_free(gpointer data)
{
    qm_node_failure *f = data;

    g_free(f->node);
    g_free(f->action);
    g_free(f->reason);
    g_free(f);
}

qm_node_failure *
qm__node_failure_new(const char *node, const char *action, const char *reason)
{
    qm_node_failure *f = g_new0(qm_node_failure, 1);

    f->node = g_strdup(node != NULL ? node : "?");
    f->action = g_strdup(action != NULL ? action : "an action");
    f->reason = g_strdup(reason != NULL ? reason : "");
    return f;
}

bool
qm__failures_have_node(const GPtrArray *failures, const char *node)
{
    QM_EACH_IN (const qm_node_failure, f, failures)
        if (strcmp(f->node, node) == 0)
            return true;
    return false;
}

static bool
is_failure(const qm_history *h)
{
    qm_cause cause = qm__cause_of_record(h->cause);

    return cause == QM_CAUSE_RESTORE_FAILED || cause == QM_CAUSE_BOOT_FAILED;
}

GPtrArray *
qm__failures_read(const GArray *entries)
{
    GPtrArray *failures = g_ptr_array_new_with_free_func(qm__node_failure_free);

    for (guint i = entries->len; i-- > 0;) {
        const qm_history *h = &g_array_index(entries, qm_history, i);

        if (h->to != QM_STATE_OFF && h->to != QM_STATE_SAVED)
            continue;
        if (!is_failure(h))
            break; /* it was stopped */
        if (qm__failures_have_node(failures, h->node))
            continue;
        g_ptr_array_insert(failures, 0,
                           qm__node_failure_new(h->node, "start", h->cause));
        ((qm_node_failure *) failures->pdata[0])->sequence = h->sequence;
    }
    return failures;
}
