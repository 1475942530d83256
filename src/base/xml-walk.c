/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * XML of Pacemaker's tools.  Nothing is fetched and nothing is expanded: it
 * comes from a program of this host, but names in it are anybody's.
 */
#include "config.h"
#include <string.h>
#include "fail.h"
#include "xml-walk.h"

bool
qm__walk_parse(const char *text, const char *what, xmlDoc **ret_doc,
               GError **error)
{
    g_autoptr(xmlDoc) doc =
        xmlReadMemory(text, (int) strlen(text), "input", NULL,
                      XML_PARSE_NONET | XML_PARSE_NOERROR |
                          XML_PARSE_NOWARNING | XML_PARSE_HUGE);

    if (doc == NULL || xmlDocGetRootElement(doc) == NULL)
        return qm__fail(error, QM_ERROR_CORRUPT, "cannot parse %s", what);
    *ret_doc = g_steal_pointer(&doc);
    return true;
}

bool
qm__walk_is(const xmlNode *node, const char *name)
{
    return node->type == XML_ELEMENT_NODE &&
           strcmp((const char *) node->name, name) == 0;
}

char *
qm__walk_get(const xmlNode *node, const char *name)
{
    xmlChar *value = xmlGetNoNsProp(node, (const xmlChar *) name);
    char *copy = g_strdup((const char *) value);

    xmlFree(value);
    return copy;
}

/* Searches call it for every element, so a plain value is not copied. */
bool
qm__walk_has(const xmlNode *node, const char *name, const char *value)
{
    const xmlAttr *a = xmlHasNsProp(node, (const xmlChar *) name, NULL);
    g_autofree char *found = NULL;

    if (a != NULL && a->type == XML_ATTRIBUTE_NODE && a->children != NULL &&
        a->children->type == XML_TEXT_NODE && a->children->next == NULL)
        return g_strcmp0((const char *) a->children->content, value) == 0;
    found = qm__walk_get(node, name);
    return g_strcmp0(found, value) == 0;
}

xmlNode *
qm__walk_sibling(xmlNode *node, const char *name)
{
    while (node != NULL && !qm__walk_is(node, name))
        node = node->next;
    return node;
}

xmlNode *
qm__walk_child(const xmlNode *node, const char *name)
{
    return node != NULL ? qm__walk_sibling(node->children, name) : NULL;
}

char *
qm__walk_content(const xmlNode *node)
{
    xmlChar *text = node != NULL ? xmlNodeGetContent(node) : NULL;
    char *copy = g_strdup((const char *) text);

    xmlFree(text);
    return copy != NULL ? g_strstrip(copy) : NULL;
}

void
qm__walk_drop(xmlNode *node)
{
    if (node == NULL)
        return;
    xmlUnlinkNode(node);
    xmlFreeNode(node);
}

char *
qm__walk_text(xmlDoc *doc, xmlNode *node)
{
    xmlBuffer *buffer = xmlBufferCreate();
    char *text = NULL;

    if (buffer != NULL && xmlNodeDump(buffer, doc, node, 0, 0) >= 0)
        text = g_strdup((const char *) xmlBufferContent(buffer));
    xmlBufferFree(buffer);
    return text;
}

xmlNode *
qm__walk_next(const xmlNode *root, xmlNode *node)
{
    xmlNode *next = node->children;

    while (next == NULL && node != root) {
        next = node->next;
        node = node->parent;
    }
    return next;
}

xmlNode *
qm__walk_find(xmlNode *root, const char *name, const char *id)
{
    for (xmlNode *n = root; n != NULL; n = qm__walk_next(root, n))
        if (qm__walk_is(n, name) && qm__walk_has(n, "id", id))
            return n;
    return NULL;
}

xmlNode *
qm__walk_element(xmlNode *root, xmlNode *after, const char *name)
{
    xmlNode *n = after != NULL ? qm__walk_next(root, after) : root;

    while (n != NULL && !qm__walk_is(n, name))
        n = qm__walk_next(root, n);
    return n;
}
