/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt generates what is removed here when it defines the domain.
 */
#include "config.h"
#include "identity.h"
#include <libxml/xpath.h>
#include "base/xml-walk.h"
#include "domain/domxml-internal.h"

static const char unique[] =
    "/*/name|/*/uuid|/*/hwuuid|/*/@id|/*/title|/*/genid/text()"
    "|/*/sysinfo/system/entry[@name='uuid']|/*/os/nvram/node()|/*/os/nvram/"
    "@type"
    "|/*/os/varstore/@path|/*/seclabel[@type='dynamic']|/*/devices/interface/"
    "mac"
    "|/*/devices/interface/target[not(@managed='no')]"
    "|/*/devices/interface/virtualport/parameters/@interfaceid"
    "|/*/devices/channel[@type='unix' and target/@type='virtio']/source"
    "|/*/devices/graphics/@port|/*/devices/graphics/@tlsPort"
    "|/*/devices/graphics/@websocket|/*/devices/graphics/@socket"
    "|/*/devices/graphics/listen/@socket|/*/devices/vsock/cid/@address"
    "|/*/devices/tpm/backend[@type='emulator']/source|/*/devices/lease";
static const char automatic[] =
    "/*/devices/graphics/@autoport|/*/devices/vsock/cid/@auto";
static const char written[] =
    "/*/devices/*[@type='file' or "
    "source/@mode='bind']/source/@path|/*/devices/*/log/@file";

/* Backwards, so that children come before their parents. */
static void
for_each(xmlDoc *doc, const char *path, void (*change)(xmlNode *, const char *),
         const char *text)
{
    xmlXPathContext *context = xmlXPathNewContext(doc);
    xmlXPathObject *found = xmlXPathEvalExpression(BAD_CAST path, context);
    xmlNodeSet *set = found != NULL ? found->nodesetval : NULL;

    while (set != NULL && set->nodeNr > 0)
        change(set->nodeTab[--set->nodeNr], text);
    xmlXPathFreeObject(found);
    xmlXPathFreeContext(context);
}

static void
drop(xmlNode *node, const char *unused)
{
    qm__walk_drop(node);
}

static void
set_value(xmlNode *attribute, const char *text)
{
    qm__xml_set(attribute->parent, (const char *) attribute->name, text);
}

static void
add_suffix(xmlNode *attribute, const char *suffix)
{
    g_autofree char *path = qm__walk_content(attribute);
    g_autofree char *own = g_strconcat(path, ".", suffix, NULL);

    if (g_strcmp0(path, "/dev/null") != 0)
        set_value(attribute, own);
}

char *
qm__identity_renew(const char *xml, const char *name)
{
    g_autofree char *uuid = g_uuid_string_random();
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root;

    if (!qm__walk_parse(xml, "the domain's XML", &doc, NULL))
        return NULL;
    root = xmlDocGetRootElement(doc);
    (void) qm__marks_drop(root); /* only a backup has them */
    for_each(doc, unique, drop, NULL);
    for_each(doc, "/*/os/nvram[not(@*)]", drop, NULL);
    for_each(doc, automatic, set_value, "yes");
    for_each(doc, written, add_suffix, name);
    (void) xmlNewTextChild(root, NULL, BAD_CAST "name", BAD_CAST name);
    (void) xmlNewTextChild(root, NULL, BAD_CAST "uuid", BAD_CAST uuid);
    return qm__domxml_text(doc);
}

char *
qm__identity_set_genid(const char *xml, const char *genid)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *element;

    if (!qm__walk_parse(xml, "the domain's XML", &doc, NULL) ||
        (element = qm__xml_child(xmlDocGetRootElement(doc), "genid")) == NULL)
        return NULL;
    xmlNodeSetContent(element, BAD_CAST genid);
    return qm__domxml_text(doc);
}
