/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "config/param-value.h"
#include "pacemaker/model/published.h"
#include "old-nodes.h"
#include "ops/op.h"
#include "rating/facts.h"

#define NOT_CONFIGURED 6

static qm_release
release_of(const qm_cib *cib, const char *node)
{
    const char *facts = qm__cib_transient(cib, node, QM_TOLD_FACTS);

    if (facts == NULL || qm__facts_have(facts, QM_FEATURE_LENIENT))
        return QM_RELEASE_LENIENT;
    if (qm__facts_have(facts, QM_FEATURE_DIRECT))
        return QM_RELEASE_0_2;
    return qm__facts_have(facts, QM_FEATURE_YIELDS) ? QM_RELEASE_0_1
                                                    : QM_RELEASE_EARLY;
}

static bool
is_excluded(const qm_cib *cib, const char *resource, const char *node)
{
    QM_EACH (n, cib->constraints)
        if (qm__same(n->rsc, resource) && qm__same(n->node, node) &&
            qm__same(n->score, "-INFINITY") &&
            qm__same(n->resource_discovery, "never"))
            return true;
    return false;
}

bool
qm__old_nodes_accept(const qm_cib *cib, const char *resource, const char *name,
                     const char *value, GError **error)
{
    QM_EACH (n, value != NULL && cib != NULL ? cib->states : NULL) {
        if (!qm__parameter_suits(name, value, release_of(cib, n->name)) &&
            !is_excluded(cib, resource, n->name))
            return qm__refuse(
                error,
                "the older quickmig on node %s rejects this value of %s, which "
                "makes Pacemaker stop %s on all nodes: upgrade %s",
                n->name, name, resource, n->name);
    }
    return true;
}

static bool
has_old_node(const qm_cib *cib)
{
    QM_EACH (n, cib->states) {
        if (release_of(cib, n->name) != QM_RELEASE_LENIENT)
            return true;
    }
    return false;
}

bool
qm__old_nodes_accept_all(const qm_cib *cib, const char *resource,
                         const qm_config *config, GError **error)
{
    size_t count;
    const qm_parameter *table = qm__parameters(&count);

    if (!has_old_node(cib))
        return true;
    for (size_t i = 0; i < count; i++)
        if (!qm__old_nodes_accept(cib, resource, table[i].name,
                                  qm__config_given(config, table[i].name),
                                  error))
            return false;
    return true;
}

char *
qm__old_node_vetoing(const qm_cib *cib, const char *resource)
{
    QM_EACH (state, cib->states)
        QM_EACH (a, state->history)
            if (qm__same(a->resource, resource) && a->rc == NOT_CONFIGURED)
                return g_strdup(a->on_node);
    return NULL;
}
