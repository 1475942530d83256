/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * The disks of a scratch domain keep their bus, format and encryption, so that
 * libvirt and QEMU check those.  Only the sources change.
 */
#include "config.h"
#include "scratch.h"

static void
set(xmlNode *node, const char *name, const char *value)
{
    (void) xmlSetProp(node, BAD_CAST name, BAD_CAST value);
}

static void
drop_children(xmlNode *parent, const char *const *names)
{
    for (; *names != NULL; names++)
        qm__walk_drop(qm__walk_child(parent, *names));
}

static void
set_format(xmlNode *layer, const char *format)
{
    set(qm__scratch_child(layer,
                          qm__walk_is(layer, "disk") ? "driver" : "format"),
        "type", format);
}

void
qm__scratch_serve_layer(xmlNode *layer, const char *socket, const char *format)
{
    static const char *const kept[] = {"encryption", "slices", NULL};
    static const char *const unused[] = {"auth", "transient", NULL};
    xmlNode *old = qm__walk_child(layer, "source");
    xmlNode *source = xmlNewChild(layer, NULL, BAD_CAST "source", NULL);
    xmlNode *host = qm__scratch_child(source, "host");
    xmlNode *driver = qm__walk_child(layer, "driver");

    for (size_t i = 0; old != NULL && kept[i] != NULL; i++) {
        xmlNode *child = qm__walk_child(old, kept[i]);

        if (child == NULL)
            continue;
        xmlUnlinkNode(child);
        (void) xmlAddChild(source, child);
    }
    qm__walk_drop(old);
    drop_children(layer, unused);
    set(layer, "type", "network");
    set(source, "protocol", "nbd");
    set(host, "transport", "unix");
    set(host, "socket", socket);
    if (driver != NULL) /* it applies to files and devices only */
        (void) xmlUnsetProp(driver, BAD_CAST "io");
    if (format != NULL)
        set_format(layer, format);
}

void
qm__scratch_make_opaque(xmlNode *layer)
{
    static const char *const of_formats[] = {"encryption", "metadata_cache",
                                             NULL};

    drop_children(layer, of_formats);
    for (xmlNode *child = layer->children; child != NULL; child = child->next)
        if (child->type == XML_ELEMENT_NODE)
            drop_children(child, of_formats);
    set_format(layer, "raw");
}

void
qm__scratch_end_chain(xmlNode *layer)
{
    qm__walk_drop(qm__walk_child(layer, "backingStore"));
    (void) qm__scratch_child(layer, "backingStore");
}

void
qm__scratch_make_read_only(xmlNode *disk, unsigned index)
{
    static const char *const writing[] = {"shareable", "transient", NULL};
    static const char *const of_bus[] = {"target", "address", "wwn",
                                         "vendor", "product", NULL};
    xmlNode *target = qm__scratch_child(disk, "target");
    xmlNode *driver = qm__walk_child(disk, "driver");
    g_autofree char *name =
        g_strdup_printf("vdz%c%c", 'a' + index / 26 % 26, 'a' + index % 26);

    drop_children(disk, writing);
    (void) qm__scratch_child(disk, "readonly");
    if (driver != NULL)
        (void) xmlUnsetProp(driver, BAD_CAST "copy_on_read");
    if (qm__walk_has(disk, "device", "cdrom") ||
        qm__walk_has(disk, "device", "floppy") ||
        qm__walk_has(target, "bus", "virtio") ||
        qm__walk_has(target, "bus", "scsi"))
        return;
    /* IDE and SATA have no read-only hard disks. */
    drop_children(disk, of_bus);
    target = qm__scratch_child(disk, "target");
    set(target, "dev", name);
    set(target, "bus", "virtio");
}
