/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Finds and edits the elements of libvirt's XML.  As in GLib, running out of
 * memory is fatal.
 */
#include "config.h"
#include <string.h>
#include <libxml/xmlsave.h>
#include <libxml/xpath.h>
#include "domxml-internal.h"

xmlNode *
qm__xml_open(const char *text, const char *what, xmlDoc **ret_doc,
             GError **error)
{
    return qm__walk_parse(text, what, ret_doc, error)
               ? xmlDocGetRootElement(*ret_doc)
               : NULL;
}

xmlNode *
qm__xml_open_devices(const char *xml, xmlDoc **ret_doc, GError **error)
{
    xmlNode *root = qm__xml_open(xml, "the domain XML", ret_doc, error);
    xmlNode *devices = qm__walk_child(root, "devices");

    if (root != NULL && devices == NULL)
        g_set_error(error, QM_ERROR, QM_ERROR_INVALID,
                    "the domain XML has no devices");
    return devices;
}

static xmlNodePtr
find(xmlNodePtr node, const char *name)
{
    for (; node != NULL; node = node->next)
        if (node->type == XML_ELEMENT_NODE && node->ns == NULL &&
            strcmp((const char *) node->name, name) == 0)
            return node;
    return NULL;
}

xmlNode *
qm__xml_child(const xmlNode *parent, const char *name)
{
    return parent != NULL ? find(parent->children, name) : NULL;
}

xmlNode *
qm__xml_next(const xmlNode *node)
{
    return find(node->next, (const char *) node->name);
}

xmlNode *
qm__xml_device(xmlDoc *doc, const char *name)
{
    return qm__xml_child(qm__xml_child(xmlDocGetRootElement(doc), "devices"),
                         name);
}

xmlNode *
qm__xml_find_disk(xmlDoc *doc, const char *target)
{
    xmlNode *n = qm__xml_device(doc, "disk");

    while (n != NULL &&
           !qm__walk_has(qm__xml_child(n, "target"), "dev", target))
        n = qm__xml_next(n);
    return n;
}

xmlNode *
qm__xml_open_disk(const char *xml, const char *target, xmlDoc **ret_doc)
{
    return qm__walk_parse(xml, "the domain's XML", ret_doc, NULL)
               ? qm__xml_find_disk(*ret_doc, target)
               : NULL;
}

char *
qm__xml_get(const xmlNode *parent, const char *child, const char *name)
{
    return qm__walk_get(qm__xml_child(parent, child), name);
}

char *
qm__xml_content(const xmlNode *parent, const char *child)
{
    return qm__walk_content(qm__xml_child(parent, child));
}

GPtrArray *
qm__xml_select(const xmlNode *from, const char *path)
{
    GPtrArray *nodes = g_ptr_array_new();
    xmlXPathContext *context;
    xmlXPathObject *found;

    if (from == NULL)
        return nodes;
    context = xmlXPathNewContext(from->doc);
    found = xmlXPathNodeEval((xmlNode *) from, BAD_CAST path, context);
    if (found == NULL)
        g_error("cannot evaluate %s", path);
    for (int i = 0; i < xmlXPathNodeSetGetLength(found->nodesetval); i++)
        g_ptr_array_add(nodes, found->nodesetval->nodeTab[i]);
    xmlXPathFreeObject(found);
    xmlXPathFreeContext(context);
    return nodes;
}

bool
qm__xml_matches(const xmlNode *from, const char *path)
{
    g_autoptr(GPtrArray) nodes = qm__xml_select(from, path);

    return nodes->len > 0;
}

xmlNode *
qm__xml_metadata(const xmlNode *root, const char *name, const char *uri)
{
    for (xmlNode *n = xmlFirstElementChild(qm__walk_child(root, "metadata"));
         n != NULL; n = xmlNextElementSibling(n))
        if ((name == NULL || qm__walk_is(n, name)) && n->ns != NULL &&
            xmlStrEqual(n->ns->href, BAD_CAST uri))
            return n;
    return NULL;
}

/* --- editing ------------------------------------------------------------- */

static void *
allocated(void *p)
{
    if (p == NULL)
        g_error("out of memory");
    return p;
}

void
qm__xml_set(xmlNode *node, const char *name, const char *value)
{
    allocated(xmlSetProp(node, BAD_CAST name, BAD_CAST value));
}

xmlNode *
qm__xml_add(xmlNode *parent, const char *name)
{
    return allocated(xmlNewChild(parent, NULL, BAD_CAST name, NULL));
}

xmlNode *
qm__xml_add_with(xmlNode *parent, const char *name, ...)
{
    xmlNode *child = qm__xml_add(parent, name);
    const char *attribute;
    va_list pairs;

    va_start(pairs, name);
    while ((attribute = va_arg(pairs, const char *)) != NULL)
        qm__xml_set(child, attribute, va_arg(pairs, const char *));
    va_end(pairs);
    return child;
}

xmlNode *
qm__xml_ensure(xmlNode *parent, const char *name)
{
    xmlNode *child = qm__xml_child(parent, name);

    return child != NULL ? child : qm__xml_add(parent, name);
}

xmlNode *
qm__xml_copy(xmlNode *parent, xmlNode *node)
{
    if (node == NULL)
        return NULL;
    return allocated(xmlAddChild(parent, xmlDocCopyNode(node, parent->doc, 1)));
}

void
qm__xml_drop(xmlNode *parent, ...)
{
    const char *name;
    va_list names;
    xmlNode *n;

    va_start(names, parent);
    while ((name = va_arg(names, const char *)) != NULL)
        while ((n = qm__xml_child(parent, name)) != NULL)
            qm__walk_drop(n);
    va_end(names);
}

/* Backwards, so that children go before their parents. */
void
qm__xml_drop_all(xmlNode *from, const char *path)
{
    g_autoptr(GPtrArray) nodes = qm__xml_select(from, path);

    for (guint i = nodes->len; i-- > 0;)
        qm__walk_drop(nodes->pdata[i]);
}

xmlNodePtr
qm__xml_new_metadata(xmlNodePtr root, const char *name, const char *uri,
                     const char *prefix)
{
    xmlNode *own = qm__xml_add(qm__xml_ensure(root, "metadata"), name);

    xmlSetNs(own, allocated(xmlNewNs(own, BAD_CAST uri, BAD_CAST prefix)));
    return own;
}

char *
qm__domxml_text(xmlDocPtr doc)
{
    xmlBufferPtr buffer = xmlBufferCreate();
    xmlSaveCtxtPtr save;
    char *text;

    if (buffer == NULL)
        g_error("out of memory");
    save = xmlSaveToBuffer(buffer, "UTF-8", XML_SAVE_NO_DECL);
    if (save == NULL || xmlSaveDoc(save, doc) < 0 || xmlSaveClose(save) < 0)
        g_error("out of memory");
    text = g_strdup((const char *) xmlBufferContent(buffer));
    xmlBufferFree(buffer);
    return text;
}
