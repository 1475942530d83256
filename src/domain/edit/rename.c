/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include "rename.h"
#include <string.h>
#include "base/strv.h"
#include "domain/domxml-internal.h"

static void
set_text(xmlNode *node, const char *text)
{
    if (node->type == XML_ATTRIBUTE_NODE)
        qm__xml_set(node->parent, (const char *) node->name, text);
    else
        xmlNodeSetContent(node, BAD_CAST text);
}

void
qm__xml_rename(xmlNode *from, const char *path, GStrv pairs)
{
    g_autoptr(GPtrArray) nodes = qm__xml_select(from, path);

    QM_EACH_IN (xmlNode, node, nodes) {
        g_autofree char *old = qm__walk_content(node);
        const char *new = qm__strv_value(pairs, old);

        if (new != NULL)
            set_text(node, new);
    }
}

const char *
qm__storage_renamed(GStrv storage, const char *location, const char **ret_rest)
{
    const char *best = NULL;

    *ret_rest = location;
    for (; location != NULL && storage != NULL && *storage != NULL; storage++) {
        const char *new = strchr(*storage, '=');
        size_t length = new != NULL ? (size_t) (new - *storage) : 0;

        while (length > 0 && (*storage)[length - 1] == '/')
            length--;
        if (new != NULL && strncmp(location, *storage, length) == 0 &&
            location[length] == '/' && location + length >= *ret_rest) {
            best = new + 1;
            *ret_rest = location + length;
        }
    }
    return best;
}

char *
qm__domain_rename(const char *xml, GStrv networks, GStrv storage)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root = qm__xml_open(xml, "the domain's XML", &doc, NULL);
    g_autoptr(GPtrArray) paths =
        qm__xml_select(root, ".//@file | .//@path | .//@dir | os/*/text()");

    qm__xml_rename(root, QM_XML_NETWORKS, networks);
    QM_EACH_IN (xmlNode, node, paths) {
        g_autofree char *old = qm__walk_content(node), *new = NULL;
        const char *rest, *dir = qm__storage_renamed(storage, old, &rest);

        if (dir == NULL || dir[0] != '/' || old[0] != '/')
            continue;
        new = g_build_filename(dir, rest, NULL);
        set_text(node, new);
    }
    return root != NULL ? qm__domxml_text(doc) : NULL;
}
