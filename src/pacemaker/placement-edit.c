/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A simulated change and a real one are made by the same code, or as
 * Pacemaker's tools make them, so that the scheduler sees the same input.
 */
#include "config.h"
#include "cib-read.h"
#include "placement-edit.h"

static void
set_all(xmlNode *element, va_list pairs)
{
    const char *name;

    while ((name = va_arg(pairs, const char *)) != NULL)
        (void) xmlSetProp(element, (const xmlChar *) name,
                          (const xmlChar *) va_arg(pairs, const char *));
}

void
qm__edit_set(xmlNode *element, ...)
{
    va_list pairs;

    va_start(pairs, element);
    set_all(element, pairs);
    va_end(pairs);
}

xmlNode *
qm__edit_add(xmlNode *parent, const char *name, ...)
{
    xmlNode *element = xmlNewChild(parent, NULL, (const xmlChar *) name, NULL);
    va_list pairs;

    va_start(pairs, name);
    set_all(element, pairs);
    va_end(pairs);
    return element;
}

xmlNode *
qm__edit_child(const xmlNode *parent, const char *name, const char *attribute,
               const char *value)
{
    for (xmlNode *n = parent != NULL ? parent->children : NULL; n != NULL;
         n = n->next)
        if (qm__walk_is(n, name) && qm__walk_has(n, attribute, value))
            return n;
    return NULL;
}

xmlNode *
qm__edit_section(xmlNode *cib, const char *name)
{
    const xmlNode *configuration = qm__walk_child(cib, "configuration");

    return configuration != NULL ? qm__walk_child(configuration, name) : NULL;
}

static void
drop_location(xmlNode *cib, const char *id)
{
    qm__walk_drop(qm__edit_child(qm__edit_section(cib, "constraints"),
                                 "rsc_location", "id", id));
}

void
qm__edit_release(xmlNode *cib, const char *resource)
{
    g_autofree char *real = g_strconcat(QM_MOVE_PREFIX, resource, NULL);
    g_autofree char *simulated =
        g_strconcat(QM_SIMULATED_PREFIX, resource, NULL);

    drop_location(cib, real);
    drop_location(cib, simulated);
}

void
qm__edit_move(xmlNode *cib, const char *prefix, const char *resource,
              const char *node)
{
    g_autofree char *id = g_strconcat(prefix, resource, NULL);
    g_autofree char *ban =
        g_strconcat("cli-ban-", resource, "-on-", node, NULL);

    qm__edit_release(cib, resource);
    drop_location(cib, ban);
    (void) qm__edit_add(qm__edit_section(cib, "constraints"), "rsc_location",
                        "id", id, "rsc", resource, "role", "Started", "node",
                        node, "score", "INFINITY", NULL);
}

void
qm__edit_standby(xmlNode *cib, const char *node, bool on)
{
    xmlNode *configured = qm__cib_node(cib, node), *set, *pair = NULL;
    g_autofree char *id = NULL, *set_id = NULL, *pair_id = NULL;

    if (configured == NULL)
        return;
    while ((pair = qm__cib_next(configured, pair, "nvpair")) != NULL)
        if (qm__walk_has(pair, "name", "standby")) {
            qm__edit_set(pair, "value", on ? "on" : "off", NULL);
            return;
        }
    id = qm__walk_get(configured, "id");
    set_id = g_strconcat("nodes-", id, NULL);
    pair_id = g_strconcat(set_id, "-standby", NULL);
    set = qm__edit_child(configured, "instance_attributes", "id", set_id);
    if (set == NULL)
        set =
            qm__edit_add(configured, "instance_attributes", "id", set_id, NULL);
    (void) qm__edit_add(set, "nvpair", "id", pair_id, "name", "standby",
                        "value", on ? "on" : "off", NULL);
}

void
qm__edit_meta(xmlNode *resource, const char *name, const char *value)
{
    g_autofree char *owner = qm__walk_get(resource, "id");
    g_autofree char *set_id =
        g_strconcat(QM_SIMULATED_PREFIX, owner, ".", name, NULL);
    g_autofree char *pair_id = g_strconcat(set_id, ".value", NULL);
    xmlNode *set;

    qm__walk_drop(qm__edit_child(resource, "meta_attributes", "id", set_id));
    set = qm__edit_add(resource, "meta_attributes", "id", set_id, "score",
                       "INFINITY", NULL);
    (void) qm__edit_add(set, "nvpair", "id", pair_id, "name", name, "value",
                        value, NULL);
    /* A group's members must come last. */
    if (resource->children != set)
        (void) xmlAddPrevSibling(resource->children, set);
}
