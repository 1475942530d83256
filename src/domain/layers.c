/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Lists the storage that a domain XML refers to.  Every source of a writable
 * hard disk becomes a layer, whatever its type.
 */
#include "config.h"
#include "domxml-internal.h"
#include "fit-internal.h"
#include "layers.h"

void
qm__layer_free(qm_layer *l)
{
    if (l == NULL)
        return;
    g_free(l->target);
    g_free(l->name);
    g_free(l->format);
    g_free(l->path);
    g_free(l->pool);
    g_free(l->volume);
    qm_url_free(l->lun);
    g_free(l->protocol);
    g_free(l->host);
    g_free(l->port);
    g_free(l->export);
    g_free(l->element);
    g_free(l);
}

GPtrArray *
qm__layers_new(void)
{
    return g_ptr_array_new_with_free_func((GDestroyNotify) qm__layer_free);
}

static char *
child_attribute(const xmlNode *node, const char *child, const char *name)
{
    xmlNode *found = qm__walk_child(node, child);

    return found != NULL ? qm__walk_get(found, name) : NULL;
}

static void
read_network(xmlNode *node, xmlNode *source, qm_layer *l)
{
    if (qm__walk_has(source, "protocol", "iscsi")) {
        l->lun = qm__xml_lun(node);
        l->name = l->lun != NULL ? g_strdup(l->lun->text) : NULL;
        return;
    }
    l->protocol = qm__walk_get(source, "protocol");
    l->element = qm__walk_text(node->doc, node);
    l->export = qm__walk_get(source, "name");
    l->port = child_attribute(source, "host", "port");
    l->host = child_attribute(source, "host", "socket");
    if (l->host == NULL)
        l->host = child_attribute(source, "host", "name");
    if (l->protocol != NULL)
        l->name =
            g_strconcat(l->protocol, ":", l->host != NULL ? l->host : "",
                        l->port != NULL ? ":" : "",
                        l->port != NULL ? l->port : "", "/", l->export, NULL);
}

/* @node: <disk> or <backingStore>.  NULL: it names no storage. */
static qm_layer *
read_layer(xmlNode *node)
{
    g_autoptr(qm_layer) l = g_new0(qm_layer, 1);
    xmlNode *source = qm__walk_child(node, "source");

    if (source == NULL)
        return NULL;
    if (qm__walk_has(node, "type", "network")) {
        read_network(node, source, l);
    } else if (qm__walk_has(node, "type", "volume")) {
        l->pool = qm__walk_get(source, "pool");
        l->volume = qm__walk_get(source, "volume");
        if (l->pool != NULL && l->volume != NULL)
            l->name = g_strconcat(l->pool, "/", l->volume, NULL);
    } else {
        l->path = qm__walk_get(
            source, qm__walk_has(node, "type", "block") ? "dev" : "file");
        l->name = g_strdup(l->path);
    }
    l->format = child_attribute(
        node, qm__walk_is(node, "disk") ? "driver" : "format", "type");
    l->described = qm__walk_child(node, "backingStore") != NULL;
    return l->name != NULL ? g_steal_pointer(&l) : NULL;
}

qm_layer *
qm__xml_medium(xmlNode *drive)
{
    g_autofree char *dir = child_attribute(drive, "source", "dir");
    qm_layer *l = dir != NULL ? qm__layer_at(dir, NULL, QM_USE_BACKING)
                              : read_layer(drive);

    if (l != NULL && l->lun != NULL) /* it has no gate */
        l->element = qm__walk_text(drive->doc, drive);
    return l;
}

static bool
is_drive(const xmlNode *disk)
{
    return qm__walk_has(disk, "device", "cdrom") ||
           qm__walk_has(disk, "device", "floppy");
}

static bool
is_writable(const xmlNode *disk)
{
    return !is_drive(disk) && qm__walk_child(disk, "readonly") == NULL;
}

/* A start ejects a medium that is missing. */
static bool
is_needed_read_only(const xmlNode *disk)
{
    const xmlNode *source = qm__walk_child(disk, "source");

    return !is_writable(disk) && source != NULL &&
           !qm__walk_has(source, "startupPolicy", "optional") &&
           !is_drive(disk);
}

static qm_layer_use
use_of(const xmlNode *node)
{
    /* libvirt puts a temporary overlay on a transient disk. */
    if (!qm__walk_is(node, "disk") || !is_writable(node) ||
        qm__walk_child(node, "transient") != NULL)
        return QM_USE_BACKING;
    return qm__walk_child(node, "shareable") != NULL ? QM_USE_SHARED
                                                     : QM_USE_EXCLUSIVE;
}

static void
add_disk(xmlNode *node, const char *target, GPtrArray *layers)
{
    for (unsigned depth = 0; node != NULL;
         depth++, node = qm__walk_child(node, "backingStore")) {
        qm_layer *l = read_layer(node);

        if (l == NULL)
            continue;
        l->target = g_strdup(target);
        l->depth = depth;
        l->use = use_of(node);
        g_ptr_array_add(layers, l);
    }
}

static bool
add_disks(const char *xml, bool (*wanted)(const xmlNode *disk),
          GPtrArray *layers, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *devices;

    if (!qm__walk_parse(xml, "the domain's XML", &doc, error))
        return false;
    devices = qm__walk_child(xmlDocGetRootElement(doc), "devices");
    for (xmlNode *disk = devices != NULL ? devices->children : NULL;
         (disk = qm__xml_find(disk, "disk")) != NULL; disk = disk->next) {
        g_autofree char *target = child_attribute(disk, "target", "dev");

        if (target != NULL && wanted(disk))
            add_disk(disk, target, layers);
    }
    return true;
}

bool
qm__layers_of_domain(const char *xml, GPtrArray *layers, GError **error)
{
    return add_disks(xml, is_writable, layers, error);
}

bool
qm__layers_read_only(const char *xml, GPtrArray *layers, GError **error)
{
    return add_disks(xml, is_needed_read_only, layers, error);
}

bool
qm__layers_of_disk(const char *xml, const char *target, GPtrArray *layers,
                   GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;

    if (!qm__walk_parse(xml, "a disk's XML", &doc, error))
        return false;
    if (is_writable(xmlDocGetRootElement(doc)))
        add_disk(xmlDocGetRootElement(doc), target, layers);
    return true;
}

qm_layer *
qm__layer_at(const char *address, const char *target, qm_layer_use use)
{
    g_autoptr(qm_layer) l = g_new0(qm_layer, 1);

    if (g_path_is_absolute(address))
        l->path = g_strdup(address);
    else if (!qm_url_parse(address, &l->lun, NULL) || l->lun->iqn == NULL)
        return NULL;
    l->name = g_strdup(address);
    l->target = g_strdup(target);
    l->use = use;
    return g_steal_pointer(&l);
}
