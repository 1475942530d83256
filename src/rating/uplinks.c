/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * One attribute for all networks of a node, because each change runs
 * Pacemaker's scheduler:
 *
 *   {"br0":{},"br5":{"problem":"no carrier on …","vms":["web","db"]}}
 */
#include "config.h"
#include <string.h>
#include <json-glib/json-glib.h>
#include "base/plain.h"
#include "uplinks.h"

static void
free_uplink(gpointer p)
{
    qm_uplink *u = p;

    g_free(u->network);
    g_free(u->problem);
    g_ptr_array_unref(u->vms);
    g_free(u);
}

GPtrArray *
qm__uplinks_new(void)
{
    return g_ptr_array_new_with_free_func(free_uplink);
}

qm_uplink *
qm__uplinks_find(const GPtrArray *uplinks, const char *network)
{
    QM_EACH_IN (qm_uplink, u, uplinks)
        if (strcmp(u->network, network) == 0)
            return u;
    return NULL;
}

static bool
affects(const qm_uplink *u, const char *resource)
{
    return qm__ids_contain(u->vms, resource);
}

void
qm__uplinks_add(GPtrArray *uplinks, const char *network, const char *problem,
                const char *resource)
{
    qm_uplink *u = qm__uplinks_find(uplinks, network);

    if (u == NULL) {
        u = g_new0(qm_uplink, 1);
        u->network = qm__one_line(g_strdup(network));
        u->vms = g_ptr_array_new_with_free_func(g_free);
        g_ptr_array_add(uplinks, u);
    }
    if (problem != NULL && u->problem == NULL)
        u->problem = qm__one_line(g_strdup(problem));
    if (problem != NULL && resource != NULL && !affects(u, resource))
        g_ptr_array_add(u->vms, qm__one_line(g_strdup(resource)));
}

char *
qm__uplinks_format(const GPtrArray *uplinks)
{
    g_autoptr(JsonBuilder) b = json_builder_new();
    g_autoptr(JsonNode) root = NULL;

    if (uplinks->len == 0)
        return NULL;
    json_builder_begin_object(b);
    QM_EACH_IN (const qm_uplink, u, uplinks) {
        json_builder_set_member_name(b, u->network);
        json_builder_begin_object(b);
        if (u->problem != NULL) {
            json_builder_set_member_name(b, "problem");
            json_builder_add_string_value(b, u->problem);
            json_builder_set_member_name(b, "vms");
            json_builder_begin_array(b);
            QM_EACH_IN (const char, vm, u->vms)
                json_builder_add_string_value(b, vm);
            json_builder_end_array(b);
        }
        json_builder_end_object(b);
    }
    json_builder_end_object(b);
    root = json_builder_get_root(b);
    return json_to_string(root, FALSE);
}

static const char *
string_of(JsonNode *node)
{
    return node != NULL && json_node_get_value_type(node) == G_TYPE_STRING
               ? json_node_get_string(node)
               : NULL;
}

static void
read_network(JsonObject *all, const char *network, JsonNode *node,
             gpointer uplinks)
{
    const char *problem;
    JsonNode *vms;
    JsonArray *list;

    if (!JSON_NODE_HOLDS_OBJECT(node))
        return;
    problem = string_of(
        json_object_get_member(json_node_get_object(node), "problem"));
    qm__uplinks_add(uplinks, network, problem, NULL);
    vms = json_object_get_member(json_node_get_object(node), "vms");
    if (vms == NULL || !JSON_NODE_HOLDS_ARRAY(vms))
        return;
    list = json_node_get_array(vms);
    for (guint i = 0; i < json_array_get_length(list); i++)
        qm__uplinks_add(uplinks, network, problem,
                        string_of(json_array_get_element(list, i)));
}

GPtrArray *
qm__uplinks_parse(const char *text)
{
    g_autoptr(JsonNode) root =
        text != NULL ? json_from_string(text, NULL) : NULL;
    GPtrArray *uplinks = qm__uplinks_new();

    if (root != NULL && JSON_NODE_HOLDS_OBJECT(root))
        json_object_foreach_member(json_node_get_object(root), read_network,
                                   uplinks);
    return uplinks;
}

static GPtrArray *
uplinks_of(const qm_told *told, const char *node)
{
    return qm__uplinks_parse(qm__told_get(told, node, QM_TOLD_UPLINKS, NULL));
}

char *
qm__uplinks_problem(const qm_told *told, const char *node, const char *resource)
{
    g_autoptr(GPtrArray) uplinks = uplinks_of(told, node);

    QM_EACH_IN (qm_uplink, u, uplinks)
        if (affects(u, resource))
            return g_strdup(u->problem);
    return NULL;
}

bool
qm__uplinks_have_carrier(const qm_told *told, const char *node,
                         const char *network)
{
    g_autoptr(GPtrArray) uplinks = uplinks_of(told, node);
    const qm_uplink *u = qm__uplinks_find(uplinks, network);

    return u != NULL && u->problem == NULL;
}
