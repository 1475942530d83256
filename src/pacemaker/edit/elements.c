/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A simulated change and a real one are made by the same code, or as
 * Pacemaker's tools make them, so that the scheduler sees the same input.
 */
#include "config.h"
#include "elements.h"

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
    QM_EACH_CHILD (n, parent, name)
        if (qm__walk_has(n, attribute, value))
            return n;
    return NULL;
}

xmlNode *
qm__edit_ensure(xmlNode *parent, const char *name, const char *id)
{
    xmlNode *child = id != NULL ? qm__edit_child(parent, name, "id", id)
                                : qm__walk_child(parent, name);

    if (child != NULL)
        return child;
    return id != NULL ? qm__edit_add(parent, name, "id", id, NULL)
                      : qm__edit_add(parent, name, NULL);
}

xmlNode *
qm__edit_pair(const xmlNode *owner, const char *kind, const char *name)
{
    return qm__edit_child(qm__walk_child(owner, kind), "nvpair", "name", name);
}

xmlNode *
qm__edit_section(xmlNode *cib, const char *name)
{
    return qm__walk_child(qm__walk_child(cib, "configuration"), name);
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

xmlNode *
qm__edit_node(xmlNode *root, const char *name)
{
    xmlNode *n = NULL;

    while (name != NULL && (n = qm__walk_element(root, n, "node")) != NULL) {
        g_autofree char *uname = qm__walk_get(n, "uname");

        if (uname != NULL && g_ascii_strcasecmp(uname, name) == 0)
            return n;
    }
    return NULL;
}
