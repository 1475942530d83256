/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <libxml/xpath.h>
#include "xml-query.h"
#include "xml-walk.h"

GStrv
qm__walk_select(xmlDoc *doc, const char *path)
{
    xmlXPathContext *context;
    xmlXPathObject *found;
    GStrv values;
    int n;

    context = xmlXPathNewContext(doc);
    found = xmlXPathEval(BAD_CAST path, context);
    n = found != NULL ? xmlXPathNodeSetGetLength(found->nodesetval) : 0;
    values = g_new0(char *, (gsize) n + 1);
    for (int i = 0; i < n; i++)
        values[i] = qm__walk_content(found->nodesetval->nodeTab[i]);
    xmlXPathFreeObject(found);
    xmlXPathFreeContext(context);
    return values;
}

GStrv
qm__xml_query_all(const char *xml, const char *path)
{
    g_autoptr(xmlDoc) doc = NULL;

    return xml != NULL && qm__walk_parse(xml, "XML", &doc, NULL)
               ? qm__walk_select(doc, path)
               : g_new0(char *, 1);
}

char *
qm__xml_query(const char *xml, const char *path)
{
    g_auto(GStrv) values = qm__xml_query_all(xml, path);

    return g_strdup(values[0]);
}

guint64
qm__xml_query_number(const char *xml, const char *path)
{
    g_autofree char *text = qm__xml_query(xml, path);

    return text != NULL ? g_ascii_strtoull(text, NULL, 10) : 0;
}
