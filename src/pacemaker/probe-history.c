/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "cib.h"
#include "internal.h"
#include "pacemaker/edit/elements.h"
#include "probe-history.h"
#include "rest.h"
#include "change.h"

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
    const xmlNode *status = qm__walk_child(qm__draft_root(d), "status");

    QM_EACH (s, model->states) {
        xmlNode *element =
            qm__edit_child(status, "node_state", "uname", s->name);

        QM_EACH (a, s->history)
            if (is_duplicate(model, s->name, a))
                qm__walk_drop(qm__walk_find(element, "lrm_rsc_op", a->id));
    }
}

bool
qm__probe_duplicates_remove(int64_t deadline, GError **error)
{
    g_autoptr(GPtrArray) keys = g_ptr_array_new_with_free_func(g_free);
    g_autoptr(qm_cib) cib = NULL;

    if (!qm__cib_load(deadline, &cib, error))
        return false;
    QM_EACH (s, cib->states)
        QM_EACH (a, s->history)
            if (is_duplicate(cib, s->name, a))
                g_ptr_array_add(keys, g_strconcat(a->id, a->magic, NULL));
    /* The magic differs for each result. */
    return qm__cib_remove_all("/cib/status//lrm_rsc_op",
                              "@id, @transition-magic", keys, deadline, error);
}

bool
qm__probe_duplicates_settle(int64_t deadline, GError **error)
{
    return qm__cluster_await_rest(deadline, error) &&
           qm__probe_duplicates_remove(deadline, error);
}
