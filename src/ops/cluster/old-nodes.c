/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "config/param-value.h"
#include "hints/told.h"
#include "old-nodes.h"
#include "ops/op.h"
#include "pacemaker/cib-read.h"
#include "rating/facts.h"

#define NOT_CONFIGURED "6"

static qm_release
release_of(xmlNode *cib, const char *node)
{
    g_autofree char *facts = qm__cib_transient(cib, node, QM_TOLD_FACTS);

    if (facts == NULL || qm__facts_have(facts, QM_FEATURE_LENIENT))
        return QM_RELEASE_LENIENT;
    if (qm__facts_have(facts, QM_FEATURE_DIRECT))
        return QM_RELEASE_0_2;
    return qm__facts_have(facts, QM_FEATURE_YIELDS) ? QM_RELEASE_0_1
                                                    : QM_RELEASE_EARLY;
}

static bool
is_excluded(xmlNode *cib, const char *resource, const char *node)
{
    xmlNode *n = NULL;

    while ((n = qm__cib_next(cib, n, "rsc_location")) != NULL)
        if (qm__walk_has(n, "rsc", resource) && qm__walk_has(n, "node", node) &&
            qm__walk_has(n, "score", "-INFINITY") &&
            qm__walk_has(n, "resource-discovery", "never"))
            return true;
    return false;
}

bool
qm__old_nodes_accept(xmlNode *cib, const char *resource, const char *name,
                     const char *value, GError **error)
{
    xmlNode *n = NULL;

    while (value != NULL && cib != NULL &&
           (n = qm__cib_next(cib, n, "node_state")) != NULL) {
        g_autofree char *node = qm__walk_get(n, "uname");

        if (node != NULL &&
            !qm__parameter_suits(name, value, release_of(cib, node)) &&
            !is_excluded(cib, resource, node))
            return qm__refuse(
                error,
                "the older quickmig on node %s rejects this value of %s, which "
                "makes Pacemaker stop %s on all nodes: upgrade %s",
                node, name, resource, node);
    }
    return true;
}

static bool
has_old_node(xmlNode *cib)
{
    xmlNode *n = NULL;

    while ((n = qm__cib_next(cib, n, "node_state")) != NULL) {
        g_autofree char *node = qm__walk_get(n, "uname");

        if (node != NULL && release_of(cib, node) != QM_RELEASE_LENIENT)
            return true;
    }
    return false;
}

bool
qm__old_nodes_accept_all(xmlNode *cib, const char *resource,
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
qm__old_node_vetoing(xmlNode *cib, const char *resource)
{
    xmlNode *op = NULL;

    while ((op = qm__cib_next(cib, op, "lrm_rsc_op")) != NULL)
        if (qm__walk_has(op->parent, "id", resource) &&
            qm__walk_has(op, "rc-code", NOT_CONFIGURED))
            return qm__walk_get(op, "on_node");
    return NULL;
}
