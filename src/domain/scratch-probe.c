/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The scratch domain that finds out whether QEMU can open a VM's network disks.
 * It is built from nothing, so that no other fault of the VM makes it fail.
 *
 * Invariant: it names no file, and QEMU interprets no image, so that no header
 * can lead it to one.
 */
#include "config.h"
#include <uuid/uuid.h>
#include "domxml-internal.h"
#include "layers.h"
#include "scratch.h"

#define DOMAIN                                                                 \
    "<domain type='qemu'><name>%s</name><uuid>%s</uuid>"                       \
    "<memory unit='MiB'>128</memory><os><type>hvm</type></os><devices>"        \
    "<controller type='usb' model='none'/><memballoon model='none'/>"          \
    "</devices></domain>"

/* @node may be NULL. */
static void
add_copy(xmlNode *parent, xmlNode *node)
{
    if (node != NULL)
        (void) xmlAddChild(parent, xmlDocCopyNode(node, parent->doc, 1));
}

static void
copy_host_settings(xmlNode *to, const xmlNode *from)
{
    const xmlNode *os = qm__walk_child(from, "os");
    const xmlNode *type = os != NULL ? qm__walk_child(os, "type") : NULL;
    const xmlNode *devices = qm__walk_child(from, "devices");
    g_autofree char *arch = type != NULL ? qm__walk_get(type, "arch") : NULL;

    if (arch != NULL)
        (void) xmlSetProp(qm__walk_child(qm__walk_child(to, "os"), "type"),
                          BAD_CAST "arch", BAD_CAST arch);
    if (devices != NULL)
        add_copy(qm__walk_child(to, "devices"),
                 qm__walk_child(devices, "emulator"));
    for (xmlNode *n = from->children; n != NULL; n = n->next)
        if (qm__walk_is(n, "seclabel"))
            add_copy(to, n);
}

static bool
add_disk(xmlNode *devices, const qm_layer *layer, unsigned index,
         GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *own, *disk;

    if (!qm__walk_parse(layer->element, "a disk's XML", &doc, error))
        return false;
    own = xmlDocGetRootElement(doc);
    disk = xmlNewChild(devices, NULL, BAD_CAST "disk", NULL);
    (void) xmlSetProp(disk, BAD_CAST "type", BAD_CAST "network");
    add_copy(disk, qm__walk_child(own, "source"));
    add_copy(disk, qm__walk_child(own, "auth"));
    qm__walk_drop(
        qm__walk_child(qm__scratch_child(disk, "source"), "dataStore"));
    qm__scratch_make_opaque(disk);
    qm__scratch_end_chain(disk);
    qm__scratch_make_read_only(disk, index);
    return true;
}

bool
qm__scratch_for_probe(const char *xml, const GPtrArray *layers, char **ret,
                      GError **error)
{
    g_autoptr(xmlDoc) vm = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    g_autofree char *empty = NULL;
    uint8_t uuid[QM_UUID_LEN];
    char text[UUID_STR_LEN];
    xmlNode *root;

    qm__scratch_uuid(QM_SCRATCH_PROBE, uuid);
    uuid_unparse_lower(uuid, text);
    empty = g_strdup_printf(DOMAIN, qm__scratch_name(QM_SCRATCH_PROBE), text);
    if (!qm__walk_parse(xml, "the domain's XML", &vm, error) ||
        !qm__walk_parse(empty, "the probe's XML", &doc, error))
        return false;
    root = xmlDocGetRootElement(doc);
    copy_host_settings(root, xmlDocGetRootElement(vm));
    for (guint i = 0; i < layers->len; i++)
        if (!add_disk(qm__walk_child(root, "devices"), layers->pdata[i], i,
                      error))
            return false;
    *ret = qm__domxml_text(doc);
    return true;
}
