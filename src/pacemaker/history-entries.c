/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "change.h"
#include "history-entries.h"
#include "pacemaker/edit/elements.h"

void
qm__history_drop(const qm_cib *cib, qm_history_filter filter, qm_draft *d)
{
    const xmlNode *status = qm__walk_child(qm__draft_root(d), "status");

    QM_EACH (s, cib->states) {
        xmlNode *state = qm__edit_child(status, "node_state", "uname", s->name);

        QM_EACH (a, s->history)
            if (filter(cib, s->name, a))
                qm__walk_drop(qm__walk_find(state, "lrm_rsc_op", a->id));
    }
}

/* The magic differs for each result. */
char *
qm__history_xpath(const qm_cib *cib, qm_history_filter filter)
{
    g_autoptr(GPtrArray) keys = g_ptr_array_new_with_free_func(g_free);

    QM_EACH (s, cib->states)
        QM_EACH (a, s->history)
            if (filter(cib, s->name, a))
                g_ptr_array_add(keys, g_strconcat(a->id, a->magic, NULL));
    return qm__xpath_of_all("/cib/status//lrm_rsc_op", "@id, @transition-magic",
                            keys);
}

bool
qm__history_remove(const qm_cib *cib, qm_history_filter filter,
                   int64_t deadline, GError **error)
{
    g_autofree char *xpath = qm__history_xpath(cib, filter);

    return qm__cib_remove_matches(xpath, deadline, error);
}
