/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: what the guest sees stays as it is, so its saved memory still
 * fits.
 */
#include "config.h"
#include <string.h>
#include "domain/domxml-internal.h"
#include "relocate.h"

#define START_BLOCK_PATH "sysinfo[entry/@name='" QM_START_BLOCK_NAME "']"

static void
store(xmlDoc *doc, char **xml)
{
    g_free(*xml);
    *xml = qm__walk_text(doc, xmlDocGetRootElement(doc));
}

static void
clear_storage(xmlNode *disk, const char *format)
{
    qm__xml_drop(disk, "source", "backingStore", "mirror", "auth", "encryption",
                 NULL);
    qm__xml_set(qm__xml_ensure(disk, "driver"), "type", format);
}

/* @text has been parsed before. */
static xmlDoc *
parse_own(const char *text)
{
    xmlDoc *doc = NULL;

    if (!qm__walk_parse(text, "a part of a disk", &doc, NULL))
        g_error("out of memory");
    return doc;
}

static void
add_chain(xmlNode *node, const qm_disk *l)
{
    xmlNode *source = qm__xml_add(node, "source");
    g_autoptr(xmlDoc) luks =
        l->luks_xml != NULL ? parse_own(l->luks_xml) : NULL;

    qm__xml_set(node, "type", l->device ? "block" : "file");
    qm__xml_set(source, l->device ? "dev" : "file", l->path);
    qm__xml_copy(source, xmlDocGetRootElement(luks));
    if (!l->described)
        return;
    node = qm__xml_add(node, "backingStore");
    if (l->backing == NULL)
        return;
    qm__xml_set(qm__xml_add(node, "format"), "type", l->backing->format);
    add_chain(node, l->backing);
}

void
qm__disk_relocate(char **xml, const char *target, const qm_disk *chain)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *disk = qm__xml_open_disk(*xml, target, &doc);

    clear_storage(disk, chain->format);
    add_chain(disk, chain);
    store(doc, xml);
}

void
qm__disk_uncover(char **xml, const qm_disk *layer, const char *format)
{
    g_autoptr(xmlDoc) doc = NULL, own = parse_own(layer->xml);
    xmlNode *disk = qm__xml_open_disk(*xml, layer->target, &doc);
    const xmlNode *original = xmlDocGetRootElement(own);

    clear_storage(disk, format);
    qm__xml_set(disk, "type", layer->device ? "block" : "file");
    qm__xml_copy(disk, qm__xml_child(original, "source"));
    if (layer->backing != NULL)
        qm__xml_copy(disk, qm__xml_child(original, "backingStore"));
    store(doc, xml);
}

void
qm__drive_eject(char **xml, const char *target)
{
    g_autoptr(xmlDoc) doc = NULL;

    qm__xml_drop(qm__xml_open_disk(*xml, target, &doc), "source",
                 "backingStore", NULL);
    store(doc, xml);
}

bool
qm__start_is_blocked(const char *xml)
{
    g_autoptr(xmlDoc) doc = NULL;

    return qm__xml_matches(qm__xml_open(xml, "the domain XML", &doc, NULL),
                           START_BLOCK_PATH);
}

void
qm__start_block(char **xml, bool blocked)
{
    g_autoptr(xmlDoc) doc = parse_own(*xml), block = parse_own(QM_START_BLOCK);

    qm__xml_drop_all(xmlDocGetRootElement(doc), START_BLOCK_PATH);
    if (blocked)
        qm__xml_copy(xmlDocGetRootElement(doc), xmlDocGetRootElement(block));
    store(doc, xml);
}

bool
qm__networks_rename(const char *xml, const char *const *networks,
                    char **ret_xml, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;

    if (!qm__walk_parse(xml, "the VM's XML", &doc, error))
        return false;
    qm__xml_rename(xmlDocGetRootElement(doc), QM_XML_NETWORKS,
                   (GStrv) networks);
    *ret_xml = qm__walk_text(doc, xmlDocGetRootElement(doc));
    return true;
}
