/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt generates what is removed here when it defines the domain.
 */
#include "config.h"
#include "identity.h"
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

static void
for_each(xmlNode *root, const char *path,
         void (*change)(xmlNode *, const char *), const char *text)
{
    g_autoptr(GPtrArray) nodes = qm__xml_select(root, path);

    QM_EACH_IN (xmlNode, n, nodes)
        change(n, text);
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
    xmlNode *root = qm__xml_open(xml, "the domain's XML", &doc, NULL);

    if (root == NULL)
        return NULL;
    (void) qm__marks_drop(root); /* only a backup has them */
    qm__xml_drop_all(root, unique);
    qm__xml_drop_all(root, "/*/os/nvram[not(@*)]");
    for_each(root, automatic, set_value, "yes");
    for_each(root, written, add_suffix, name);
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
