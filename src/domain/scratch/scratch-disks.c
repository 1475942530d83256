/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The disks of a scratch domain keep their bus, format and encryption, so that
 * libvirt and QEMU check those.  Only the sources change.
 */
#include "config.h"
#include "scratch-internal.h"

static xmlNode *
element_at(qm_scratch_layer at)
{
    xmlNode *layer = at.scratch->xml->disks->pdata[at.index];

    while (at.depth-- > 0)
        layer = qm__xml_ensure(layer, "backingStore");
    return layer;
}

static void
set_format(xmlNode *layer, const char *format)
{
    qm__xml_set(
        qm__xml_ensure(layer, qm__walk_is(layer, "disk") ? "driver" : "format"),
        "type", format);
}

void
qm__scratch_serve_layer(qm_scratch_layer at, const char *socket,
                        const char *format)
{
    xmlNode *layer = element_at(at);
    static const char *const kept[] = {"encryption", "slices", NULL};
    xmlNode *old = qm__walk_child(layer, "source");
    xmlNode *source =
        qm__xml_add_with(layer, "source", "protocol", "nbd", NULL);
    xmlNode *driver = qm__walk_child(layer, "driver");

    qm__xml_add_with(source, "host", "transport", "unix", "socket", socket,
                     NULL);
    for (size_t i = 0; old != NULL && kept[i] != NULL; i++) {
        xmlNode *child = qm__walk_child(old, kept[i]);

        if (child == NULL)
            continue;
        xmlUnlinkNode(child);
        (void) xmlAddChild(source, child);
    }
    qm__walk_drop(old);
    qm__xml_drop(layer, "auth", "transient", NULL);
    qm__xml_set(layer, "type", "network");
    if (driver != NULL) /* it applies to files and devices only */
        (void) xmlUnsetProp(driver, BAD_CAST "io");
    if (format != NULL)
        set_format(layer, format);
}

void
qm__scratch_make_opaque(qm_scratch_layer at)
{
    xmlNode *layer = element_at(at);

    qm__xml_drop_all(layer, "(. | *)/encryption | (. | *)/metadata_cache");
    set_format(layer, "raw");
}

void
qm__scratch_end_chain(qm_scratch_layer at)
{
    xmlNode *layer = element_at(at);

    qm__walk_drop(qm__walk_child(layer, "backingStore"));
    (void) qm__xml_ensure(layer, "backingStore");
}

void
qm__scratch_make_read_only(qm_scratch_layer at)
{
    xmlNode *disk = element_at(at);
    xmlNode *target = qm__xml_ensure(disk, "target");
    xmlNode *driver = qm__walk_child(disk, "driver");
    g_autofree char *name = g_strdup_printf("vdz%c%c", 'a' + at.index / 26 % 26,
                                            'a' + at.index % 26);

    qm__xml_drop(disk, "shareable", "transient", NULL);
    (void) qm__xml_ensure(disk, "readonly");
    if (driver != NULL)
        (void) xmlUnsetProp(driver, BAD_CAST "copy_on_read");
    if (qm__xml_is_drive(disk) || qm__walk_has(target, "bus", "virtio") ||
        qm__walk_has(target, "bus", "scsi"))
        return;
    /* IDE and SATA have no read-only hard disks. */
    qm__xml_drop(disk, "target", "address", "wwn", "vendor", "product", NULL);
    qm__xml_add_with(disk, "target", "dev", name, "bus", "virtio", NULL);
}

void
qm__scratch_drop_disk(qm_scratch_layer at)
{
    qm__walk_drop(g_steal_pointer(&at.scratch->xml->disks->pdata[at.index]));
}
