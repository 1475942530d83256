/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "change.h"
#include "cib.h"
#include "history-entries.h"
#include "internal.h"
#include "probe-history.h"
#include "rest.h"

static bool
found_running(const qm_cib_action *a)
{
    return a != NULL && qm__same(a->operation, "monitor") &&
           a->interval_ms == 0 && a->status == QM_EXEC_DONE && a->rc == 0;
}

bool
qm__probe_has_duplicate(const qm_cib *cib, const char *resource,
                        const char *node)
{
    const qm_cib_action *failure =
        qm__cib_action(cib, resource, node, "last_failure");

    return found_running(failure) && failure->magic != NULL &&
           found_running(qm__cib_action(cib, resource, node, "last"));
}

/* Of a VM. */
static bool
is_duplicate(const qm_cib *cib, const char *node, const qm_cib_action *a)
{
    return qm__same(a->provider, "quickmig") &&
           qm__same(a->type, "VirtualMachine") && found_running(a) &&
           a == qm__cib_action(cib, a->resource, node, "last_failure") &&
           qm__probe_has_duplicate(cib, a->resource, node);
}

void
qm__probe_duplicates_drop(qm_draft *d)
{
    g_autoptr(qm_cib) model = qm__draft_model(d);

    qm__history_drop(model, is_duplicate, d);
}

bool
qm__probe_duplicates_remove(int64_t deadline, GError **error)
{
    g_autoptr(qm_cib) cib = NULL;

    return qm__cib_load(deadline, &cib, error) &&
           qm__history_remove(cib, is_duplicate, deadline, error);
}

bool
qm__probe_duplicates_remove_with(const char *xpath, int64_t deadline,
                                 GError **error)
{
    g_autofree char *duplicates = NULL, *both = NULL;
    g_autoptr(qm_cib) cib = NULL;

    if (qm__cib_snapshot(deadline, &cib, NULL))
        duplicates = qm__history_xpath(cib, is_duplicate);
    if (duplicates != NULL)
        both = g_strconcat(duplicates, " | ", xpath, NULL);
    return (both != NULL && qm__cib_remove_matches(both, deadline, NULL)) ||
           qm__cib_remove_matches(xpath, deadline, error);
}

bool
qm__probe_duplicates_settle(int64_t deadline, GError **error)
{
    return qm__cluster_await_rest(deadline, error) &&
           qm__probe_duplicates_remove(deadline, error);
}
