/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Disks whose gates serve the guest's own queues.  libvirt takes such a disk
 * only without most settings that others have.  So one changes over if each of
 * its settings is among those that are known here to mean nothing there, or to
 * be kept by the gate; whatever else a disk says leaves it behind NBD.
 */
#include "config.h"
#include <stdlib.h>
#include <string.h>
#include "domain/domxml-internal.h"
#include "vhost-disks.h"
#include "base/runtime.h"

#define QUEUES_MAX  256 /* a vCPU each, unless the disk says otherwise */
#define RECONNECT_S "1"

/* Attributes of <driver> that mean the same without being said.  NULL: with
 * any value. */
static const struct {
    const char *name, *values;
} said_in_vain[] = {
    {"cache", "default none writeback"},
    {"copy_on_read", "off"},
    {"detect_zeroes", "off"},
    {"discard", "ignore unmap"}, /* the gate's */
    {"error_policy", "stop"},
    {"event_idx", "on"},
    {"io", NULL},
    {"ioeventfd", "on"},
    {"iothread", NULL},
    {"rerror_policy", "stop"},
};
static const char *const driver_kept[] = {"name", "type", "queues",
                                          "queue_size", NULL};
static const char *const disk_attributes[] = {"type", "device", "model",
                                              "snapshot", NULL};
static const char *const disk_children[] = {
    "driver",  "source",       "target",
    "boot",    "alias",        "serial", /* the gate's */
    "address", "backingStore", NULL};
static const char *const memory_children[] = {
    "hugepages", "nosharepages", "locked",  "source",
    "access",    "allocation",   "discard", NULL};

static bool
is_one_of(const xmlChar *name, const char *const *names)
{
    return g_strv_contains((const gchar *const *) names, (const char *) name);
}

static bool
attributes_are(xmlNodePtr node, const char *const *names)
{
    for (const xmlAttr *a = node->properties; a != NULL; a = a->next)
        if (!is_one_of(a->name, names))
            return false;
    return true;
}

static bool
children_are(xmlNodePtr node, const char *const *names)
{
    for (xmlNodePtr n = node->children; n != NULL; n = n->next)
        if (n->type == XML_ELEMENT_NODE && !is_one_of(n->name, names))
            return false;
    return true;
}

static bool
says_in_vain(xmlNodePtr driver, const xmlAttr *a)
{
    for (size_t i = 0; i < G_N_ELEMENTS(said_in_vain); i++) {
        g_autofree char *value = NULL;
        g_auto(GStrv) values = NULL;

        if (strcmp((const char *) a->name, said_in_vain[i].name) != 0)
            continue;
        if (said_in_vain[i].values == NULL)
            return true;
        value = qm__walk_get(driver, said_in_vain[i].name);
        values = g_strsplit(said_in_vain[i].values, " ", 0);
        return g_strv_contains((const gchar *const *) values, value);
    }
    return false;
}

/* --- disks --------------------------------------------------------------- */

static bool
driver_may(xmlNodePtr driver)
{
    if (!qm__walk_has(driver, "name", "qemu") ||
        !qm__walk_has(driver, "type", "raw") || driver->children != NULL)
        return false;
    for (const xmlAttr *a = driver->properties; a != NULL; a = a->next)
        if (!is_one_of(a->name, driver_kept) && !says_in_vain(driver, a))
            return false;
    return true;
}

static bool
is_on_gate(xmlNodePtr source, const char *socket)
{
    static const char *const children[] = {"host", "reconnect", NULL};
    xmlNodePtr host = qm__xml_child(source, "host");

    return qm__walk_has(source, "protocol", "nbd") && host != NULL &&
           qm__walk_has(host, "socket", socket) &&
           children_are(source, children);
}

/* @ret_dev: its target, if it may. */
static bool
disk_may(xmlNodePtr disk, const uint8_t *uuid, char **ret_dev)
{
    xmlNodePtr target = qm__xml_child(disk, "target");
    xmlNodePtr source = qm__xml_child(disk, "source");
    xmlNodePtr driver = qm__xml_child(disk, "driver");
    xmlNodePtr below = qm__xml_child(disk, "backingStore");
    g_autofree char *dev = NULL, *socket = NULL;

    if (target == NULL || source == NULL || driver == NULL ||
        !qm__walk_has(target, "bus", "virtio") ||
        !attributes_are(disk, disk_attributes) ||
        !children_are(disk, disk_children) || !driver_may(driver) ||
        (below != NULL && below->children != NULL))
        return false;
    dev = qm__walk_get(target, "dev");
    socket = qm__gate_socket(uuid, dev);
    if (!is_on_gate(source, socket))
        return false;
    *ret_dev = g_steal_pointer(&dev);
    return true;
}

static void
change_disk(xmlNodePtr disk, const char *path)
{
    xmlNodePtr driver = qm__xml_child(disk, "driver");
    xmlNodePtr source = qm__xml_child(disk, "source");

    qm__xml_set(disk, "type", "vhostuser");
    qm__xml_set(disk, "snapshot", "no");
    for (size_t i = 0; i < G_N_ELEMENTS(said_in_vain); i++)
        (void) xmlUnsetProp(driver, BAD_CAST said_in_vain[i].name);
    qm__xml_drop(disk, "serial", "backingStore", NULL);
    qm__xml_drop(source, "host", "reconnect", NULL);
    (void) xmlUnsetProp(source, BAD_CAST "protocol");
    qm__xml_set(source, "type", "unix");
    qm__xml_set(source, "path", path);
    qm__xml_add_with(source, "reconnect", "enabled", "yes", "timeout",
                     RECONNECT_S, NULL);
}

/* --- memory -------------------------------------------------------------- */

static bool
is_absent_or(xmlNodePtr parent, const char *name, const char *attribute,
             const char *value)
{
    xmlNodePtr n = qm__xml_child(parent, name);

    return n == NULL || qm__walk_has(n, attribute, value);
}

static bool
cells_may(xmlNodePtr root)
{
    return !qm__xml_matches(root, "cpu[1]/numa[1]/cell[@memAccess='private']");
}

/* A gate knows few regions of memory: where modules may be added later, there
 * could be more. */
static bool
memory_may(xmlNodePtr root)
{
    xmlNodePtr backing = qm__xml_child(root, "memoryBacking");

    return qm__xml_child(root, "maxMemory") == NULL &&
           qm__xml_child(root, "launchSecurity") == NULL && cells_may(root) &&
           (backing == NULL ||
            (children_are(backing, memory_children) &&
             is_absent_or(backing, "source", "type", "memfd") &&
             is_absent_or(backing, "access", "mode", "shared")));
}

static void
share_memory(xmlNodePtr root)
{
    xmlNodePtr backing = qm__xml_ensure(root, "memoryBacking");

    qm__xml_set(qm__xml_ensure(backing, "source"), "type", "memfd");
    qm__xml_set(qm__xml_ensure(backing, "access"), "mode", "shared");
}

/* --- all of it ----------------------------------------------------------- */

bool
qm__domxml_for_queues(const char *xml, qm_domxml_can can, void *opaque,
                      char **ret_xml, GError **error)
{
    g_autoptr(qm_domxml) d = NULL;
    g_autoptr(xmlDoc) doc = NULL;
    xmlNodePtr root, disk;
    bool any = false;

    if (!qm__domxml_load(xml, &doc, &d, error))
        return false;
    *ret_xml = NULL;
    root = xmlDocGetRootElement(doc);
    if (!memory_may(root) || d->vcpus > QUEUES_MAX)
        return true;
    for (disk = qm__xml_device(doc, "disk"); disk != NULL;
         disk = qm__xml_next(disk)) {
        g_autofree char *dev = NULL, *path = NULL;

        if (!disk_may(disk, d->uuid, &dev) || !can(opaque, dev))
            continue;
        path = qm__gate_vhost(d->uuid, dev);
        change_disk(disk, path);
        any = true;
    }
    if (!any)
        return true;
    share_memory(root);
    *ret_xml = qm__domxml_text(doc);
    return true;
}
