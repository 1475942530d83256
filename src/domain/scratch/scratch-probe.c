/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Scratch domains that are built from nothing, so that no fault of a VM makes
 * them fail.  The probe finds out whether QEMU can open a VM's network disks.
 *
 * Invariant: the probe names no file, and QEMU interprets no image, so that no
 * header can lead it to one.
 */
#include "config.h"
#include "base/uuid-text.h"
#include "scratch-internal.h"

#define DOMAIN                                                                 \
    "<domain type='qemu'><name>%s</name><uuid>%s</uuid>"                       \
    "<memory unit='MiB'>128</memory><os><type>hvm</type></os><devices>"        \
    "<controller type='usb' model='none'/><memballoon model='none'/>"          \
    "%s</devices></domain>"

static char *
minimal_domain(qm_scratch_kind kind, const char *devices)
{
    uint8_t uuid[QM_UUID_LEN];

    qm__scratch_uuid(kind, uuid);
    return g_strdup_printf(DOMAIN, qm__scratch_name(kind), QM_UUID_TEXT(uuid),
                           devices);
}

char *
qm__scratch_for_migration(const char *disk)
{
    g_autofree char *device = g_markup_printf_escaped(
        "<disk type='file'><driver type='raw'/><source file='%s'/>"
        "<target dev='vda' bus='virtio'/></disk>",
        disk);

    return minimal_domain(QM_SCRATCH_MIGRATION, device);
}

static void
copy_host_settings(xmlNode *to, const xmlNode *from)
{
    const xmlNode *os = qm__walk_child(from, "os");
    const xmlNode *type = qm__walk_child(os, "type");
    const xmlNode *devices = qm__walk_child(from, "devices");
    g_autofree char *arch = qm__walk_get(type, "arch");

    if (arch != NULL)
        qm__xml_set(qm__walk_child(qm__walk_child(to, "os"), "type"), "arch",
                    arch);
    if (devices != NULL)
        qm__xml_copy(qm__walk_child(to, "devices"),
                     qm__walk_child(devices, "emulator"));
    QM_EACH_CHILD (n, from, "seclabel")
        qm__xml_copy(to, n);
}

static bool
add_disk(xmlNode *devices, const qm_disk *layer, qm_scratch_layer at,
         GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *own, *disk;

    if (!qm__walk_parse(layer->element, "a disk's XML", &doc, error))
        return false;
    own = xmlDocGetRootElement(doc);
    disk = qm__xml_add_with(devices, "disk", "type", "network", NULL);
    qm__xml_copy(disk, qm__walk_child(own, "source"));
    qm__xml_copy(disk, qm__walk_child(own, "auth"));
    qm__walk_drop(qm__walk_child(qm__xml_ensure(disk, "source"), "dataStore"));
    g_ptr_array_add(at.scratch->xml->disks, disk);
    qm__scratch_make_opaque(at);
    qm__scratch_end_chain(at);
    qm__scratch_make_read_only(at);
    return true;
}

bool
qm__scratch_for_probe(const char *xml, const GPtrArray *layers, char **ret,
                      GError **error)
{
    g_autoptr(xmlDoc) vm = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    g_autofree char *empty = minimal_domain(QM_SCRATCH_PROBE, "");
    g_autoptr(GPtrArray) disks = g_ptr_array_new();
    qm_scratch probe = {.xml = &(struct qm_scratch_xml){.disks = disks}};
    xmlNode *root;

    if (!qm__walk_parse(xml, "the domain's XML", &vm, error) ||
        !qm__walk_parse(empty, "the probe's XML", &doc, error))
        return false;
    root = xmlDocGetRootElement(doc);
    copy_host_settings(root, xmlDocGetRootElement(vm));
    for (guint i = 0; i < layers->len; i++)
        if (!add_disk(qm__walk_child(root, "devices"), layers->pdata[i],
                      (qm_scratch_layer){&probe, i, 0}, error))
            return false;
    *ret = qm__domxml_text(doc);
    return true;
}
