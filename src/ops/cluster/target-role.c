/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A resource's target-role and its stop request change in one CIB update, so a
 * command that is killed has requested both or neither.
 */
#include "config.h"
#include <string.h>
#include "pacemaker/cib-read.h"
#include "pacemaker/rest.h"
#include "engine/action/stop-request.h"
#include "pacemaker/temporary.h"
#include "resource-wait.h"
#include "target-role.h"

#define ROLE "target-role"

static bool
read_resource(const qm_op_context *ctx, const char *resource, xmlDoc **ret_doc,
              xmlNode **ret_cib, xmlNode **ret_primitive, GError **error)
{
    if (!qm__cib_load(qm__op_deadline(ctx), ret_doc, ret_cib, error))
        return false;
    *ret_primitive = qm__walk_find(*ret_cib, "primitive", resource);
    return *ret_primitive != NULL ||
           qm__refuse(error, "%s is not a resource any more", resource);
}

/* From all of its sets. false: it had none. */
static bool
drop_meta(xmlNode *primitive, const char *name)
{
    bool found = false;

    for (xmlNode *set = primitive->children; set != NULL; set = set->next) {
        if (!qm__walk_is(set, "meta_attributes"))
            continue;
        for (xmlNode *n = set->children, *next; n != NULL; n = next) {
            next = n->next;
            if (!qm__walk_is(n, "nvpair") || !qm__walk_has(n, "name", name))
                continue;
            qm__walk_drop(n);
            found = true;
        }
    }
    return found;
}

/* With an id as Pacemaker's tools would choose it. */
static xmlNode *
add_element(xmlNode *parent, const char *element, const char *suffix)
{
    g_autofree char *prefix = qm__walk_get(parent, "id");
    g_autoptr(GString) id = g_string_new(prefix);
    xmlNode *root = xmlDocGetRootElement(parent->doc), *node;

    g_string_append_printf(id, "-%s", suffix);
    while (qm__walk_find(root, element, id->str) != NULL)
        g_string_append(id, "-1");
    node = xmlNewChild(parent, NULL, BAD_CAST element, NULL);
    if (node == NULL ||
        xmlSetProp(node, BAD_CAST "id", BAD_CAST id->str) == NULL)
        g_error("out of memory");
    return node;
}

static bool
is_plain_set(xmlNode *node)
{
    return qm__walk_is(node, "meta_attributes") &&
           xmlHasProp(node, BAD_CAST "id") != NULL &&
           qm__walk_child(node, "rule") == NULL;
}

/* @value NULL: removes it. */
static void
set_meta(xmlNode *primitive, const char *name, const char *value)
{
    xmlNode *set = primitive->children, *pair;

    (void) drop_meta(primitive, name); /* there may be none */
    if (value == NULL)
        return;
    while (set != NULL && !is_plain_set(set))
        set = set->next;
    if (set == NULL)
        set = add_element(primitive, "meta_attributes", "meta_attributes");
    pair = add_element(set, "nvpair", name);
    if (xmlSetProp(pair, BAD_CAST "name", BAD_CAST name) == NULL ||
        xmlSetProp(pair, BAD_CAST "value", BAD_CAST value) == NULL)
        g_error("out of memory");
}

/* Removes its own role, so that it inherits its group's, unless that one is
 * Stopped. */
bool
qm__role_start(const qm_op_context *ctx, const char *resource, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    g_autofree char *inherited = NULL;
    xmlNode *cib, *primitive;
    bool own;

    if (!read_resource(ctx, resource, &doc, &cib, &primitive, error))
        return false;
    own = drop_meta(primitive, ROLE);
    inherited = qm__cib_meta(cib, primitive, ROLE);
    if (inherited != NULL && g_ascii_strcasecmp(inherited, "Stopped") == 0)
        return qm__resource_set(resource, true, ROLE, "Started", error);
    return !own || qm__resource_unset(resource, ROLE, error);
}

static bool
update(const qm_op_context *ctx, const char *resource, bool stop,
       const char *request, bool *ret_changed, GError **error)
{
    g_autofree char *before = NULL, *after = NULL, *role = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *cib, *primitive;

    if (!read_resource(ctx, resource, &doc, &cib, &primitive, error))
        return false;
    before = qm__walk_text(doc, cib);
    if (!qm__temporary_edit(cib, resource, 0, NULL, NULL, error))
        return false;
    role = qm__cib_value(cib, primitive, "meta_attributes", ROLE);
    if (stop && g_strcmp0(role, "Stopped") != 0)
        set_meta(primitive, ROLE, "Stopped");
    set_meta(primitive, QM_STOP_REQUEST, request);
    after = qm__walk_text(doc, cib);
    *ret_changed = strcmp(before, after) != 0;
    return !*ret_changed || qm__cib_patch(before, after, error);
}

bool
qm__role_stop(const qm_op_context *ctx, const char *resource,
              const char *request, GError **error)
{
    bool changed;

    return update(ctx, resource, true, request, &changed, error);
}

bool
qm__role_withdraw(const qm_op_context *ctx, const char *resource,
                  int64_t deadline, GError **error)
{
    bool changed;

    return update(ctx, resource, false, NULL, &changed, error) &&
           (!changed || qm__cluster_await_rest_of(resource, deadline, error));
}
