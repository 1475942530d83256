/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A hold is a set of meta attributes with on-fail=block in the resource's stop
 * operation.  The scheduler reads on-fail whenever it evaluates a failure, so a
 * hold also covers the stop that sets it, and must outlast the failure.
 */
#include "config.h"
#include <string.h>
#include "change.h"
#include "cib-read.h"
#include "cib.h"
#include "stop-hold.h"

#define STATUS_PENDING "-1"

static char *
hold_id(const char *resource, const qm_node *node)
{
    return g_strdup_printf("%s-stop-postponed-%u", resource,
                           (unsigned) node->id);
}

static xmlNode *
add_element(xmlNode *parent, const char *name, const char *id,
            const char *suffix)
{
    g_autofree char *whole = g_strconcat(id, suffix, NULL);
    xmlNode *n = xmlNewChild(parent, NULL, BAD_CAST name, NULL);

    (void) xmlSetProp(n, BAD_CAST "id", BAD_CAST whole);
    return n;
}

/* An operation without attributes changes nothing, so it can stay. */
static xmlNode *
need_stop_op(xmlNode *cib, xmlNode *primitive, const char *resource)
{
    xmlNode *op = qm__cib_op(cib, primitive, "stop");
    xmlNode *all = qm__walk_child(primitive, "operations");

    if (op != NULL)
        return op;
    if (all == NULL)
        all = xmlNewChild(primitive, NULL, BAD_CAST "operations", NULL);
    op = add_element(all, "op", resource, "-quickmig-stop");
    (void) xmlSetProp(op, BAD_CAST "name", BAD_CAST "stop");
    (void) xmlSetProp(op, BAD_CAST "interval", BAD_CAST "0");
    return op;
}

static char *
configured_policy(xmlNode *cib, const xmlNode *op)
{
    char *policy = qm__walk_get(op, "on-fail");

    return policy != NULL
               ? policy
               : qm__cib_value(cib, op, "meta_attributes", "on-fail");
}

static bool
add_hold(xmlNode *cib, const char *resource, const char *id, GError **error)
{
    xmlNode *primitive = qm__walk_find(cib, "primitive", resource), *op, *pair;
    g_autofree char *policy = NULL;

    if (primitive == NULL) {
        g_set_error(error, QM_ERROR, QM_ERROR_NOT_FOUND,
                    "resource %s no longer exists", resource);
        return false;
    }
    op = need_stop_op(cib, primitive, resource);
    policy = configured_policy(cib, op);
    if (policy != NULL && strcmp(policy, "block") != 0) {
        g_set_error(error, QM_ERROR, QM_ERROR_REFUSED,
                    "the stop operation of %s has on-fail=%s", resource,
                    policy);
        return false;
    }
    pair = add_element(add_element(op, "meta_attributes", id, ""), "nvpair", id,
                       "-on-fail");
    (void) xmlSetProp(pair, BAD_CAST "name", BAD_CAST "on-fail");
    (void) xmlSetProp(pair, BAD_CAST "value", BAD_CAST "block");
    return true;
}

bool
qm__stop_hold_set(const char *resource, const qm_node *node, int64_t deadline,
                  GError **error)
{
    g_autofree char *id = hold_id(resource, node);
    g_autofree char *before = NULL, *after = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *cib;

    if (!qm__cib_load(deadline, &doc, &cib, error))
        return false;
    if (qm__walk_find(cib, "meta_attributes", id) != NULL)
        return true;
    before = qm__walk_text(doc, cib);
    if (!add_hold(cib, resource, id, error))
        return false;
    after = qm__walk_text(doc, cib);
    return qm__cib_patch(before, after, error);
}

bool
qm__stop_hold_remove(const char *resource, const qm_node *node,
                     int64_t deadline, GError **error)
{
    g_autofree char *id = hold_id(resource, node);
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *cib, *last, *failure;

    if (!qm__cib_load(deadline, &doc, &cib, error))
        return false;
    last = qm__cib_action(cib, resource, node->name, "last");
    failure = qm__cib_action(cib, resource, node->name, "last_failure");
    if (last != NULL && qm__walk_has(last, "operation", "stop") &&
        qm__walk_has(last, "op-status", STATUS_PENDING)) {
        g_set_error(error, QM_ERROR, QM_ERROR_BUSY, "a stop of %s is pending",
                    resource);
        return false;
    }
    if (failure != NULL && qm__walk_has(failure, "operation", "stop")) {
        g_set_error(error, QM_ERROR, QM_ERROR_CONFLICT,
                    "the stop of %s has failed on %s", resource, node->name);
        return false;
    }
    return qm__cib_remove("meta_attributes", id, error);
}
