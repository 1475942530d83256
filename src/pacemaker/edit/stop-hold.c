/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A hold is a set of meta attributes with on-fail=block in the resource's stop
 * operation.  The scheduler reads on-fail whenever it evaluates a failure, so a
 * hold also covers the stop that sets it, and must outlast the failure.
 */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "pacemaker/change.h"
#include "pacemaker/cib.h"
#include "stop-hold.h"
#include "elements.h"
#include "base/refuse.h"

static char *
hold_id(const char *resource, uint32_t node)
{
    return g_strdup_printf("%s-stop-postponed-%u", resource, (unsigned) node);
}

/* Once its failure-timeout has passed, a monitor runs, whose failure replaces
 * the stop's.  The scheduler then finds the failed stop as the last action. */
static const qm_cib_action *
failed_stop(const qm_cib *cib, const char *resource, const char *node)
{
    const qm_cib_action *a =
        qm__cib_action(cib, resource, node, "last_failure");

    if (a != NULL && qm__same(a->operation, "stop"))
        return a;
    a = qm__cib_action(cib, resource, node, "last");
    return a != NULL && qm__same(a->operation, "stop") &&
                   a->status != QM_EXEC_PENDING && a->rc != 0
               ? a
               : NULL;
}

/* An operation without attributes changes nothing, so it can stay. */
static xmlNode *
need_stop_op(qm_draft *d, const qm_cib_op *op, const char *resource)
{
    xmlNode *root = qm__draft_root(d);
    xmlNode *primitive = qm__walk_find(root, "primitive", resource);
    g_autofree char *id = g_strconcat(resource, "-quickmig-stop", NULL);

    if (op != NULL)
        return qm__walk_find(root, "op", op->id);
    return qm__edit_add(qm__edit_ensure(primitive, "operations", NULL), "op",
                        "id", id, "name", "stop", "interval", "0", NULL);
}

static bool
add_hold(const qm_cib *cib, qm_draft *d, const char *resource, const char *id,
         GError **error)
{
    const qm_cib_rsc *r = qm__cib_primitive(cib, resource);
    const qm_cib_op *op = r != NULL ? qm__rsc_op(r, "stop") : NULL;
    g_autofree char *pair_id = g_strconcat(id, "-on-fail", NULL);
    const char *policy = NULL;
    xmlNode *set;

    if (r == NULL)
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "resource %s no longer exists", resource);
    if (op != NULL)
        policy =
            op->on_fail != NULL ? op->on_fail : qm__attr(op->meta, "on-fail");
    if (policy != NULL && strcmp(policy, "block") != 0)
        return qm__refuse(error, "the stop operation of %s has on-fail=%s",
                          resource, policy);
    set = qm__edit_add(need_stop_op(d, op, resource), "meta_attributes", "id",
                       id, NULL);
    (void) qm__edit_add(set, "nvpair", "id", pair_id, "name", "on-fail",
                        "value", "block", NULL);
    return qm__draft_commit(d, error);
}

bool
qm__stop_hold_exists(const qm_cib *cib, const char *resource,
                     const qm_node *node)
{
    g_autofree char *id = hold_id(resource, node->id);

    return g_hash_table_contains(cib->ids, id);
}

bool
qm__stop_hold_set(const char *resource, const qm_node *node, int64_t deadline,
                  GError **error)
{
    g_autofree char *id = hold_id(resource, node->id);
    g_autoptr(qm_cib) cib = NULL;
    g_autoptr(qm_draft) d = NULL;

    return qm__draft_load(deadline, &cib, &d, error) &&
           (qm__stop_hold_exists(cib, resource, node) ||
            add_hold(cib, d, resource, id, error));
}

bool
qm__stop_hold_remove(const char *resource, const qm_node *node,
                     int64_t deadline, GError **error)
{
    g_autofree char *id = hold_id(resource, node->id);
    g_autoptr(qm_cib) cib = NULL;
    const qm_cib_action *last;

    if (!qm__cib_load(deadline, &cib, error))
        return false;
    last = qm__cib_action(cib, resource, node->name, "last");
    if (last != NULL && qm__same(last->operation, "stop") &&
        last->status == QM_EXEC_PENDING)
        return qm__fail(error, QM_ERROR_BUSY, "a stop of %s is pending",
                        resource);
    if (failed_stop(cib, resource, node->name) != NULL)
        return qm__fail(error, QM_ERROR_CONFLICT,
                        "the stop of %s has failed on %s", resource,
                        node->name);
    return qm__cib_remove("meta_attributes", id, error);
}

const char *
qm__stop_hold_reason(const qm_cib *cib, const char *resource)
{
    QM_EACH (node, cib->nodes) {
        g_autofree char *id = hold_id(resource, node->id);
        const qm_cib_action *stop = failed_stop(cib, resource, node->name);

        if (stop != NULL && g_hash_table_contains(cib->ids, id))
            return stop->exit_reason != NULL && *stop->exit_reason != '\0'
                       ? stop->exit_reason
                       : "its stop has failed";
    }
    return NULL;
}
