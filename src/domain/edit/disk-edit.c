/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include "base/fail.h"
#include "disk-edit.h"
#include "domain/domxml-internal.h"
#include "base/url.h"
#include "domain/iscsi/lun-source.h"
#include "domain/sources.h"

/* Where a disk can come and go while the guest runs; the first is for guests
 * whose own disk is elsewhere. */
static const struct {
    const char *bus, *prefix;
} buses[] = {{"virtio", "vd"}, {"scsi", "sd"}, {"usb", "sd"}};

/* --- a name -------------------------------------------------------------- */

static xmlNodePtr
first_hard_disk(xmlDocPtr doc)
{
    xmlNode *n = qm__xml_device(doc, "disk");

    while (n != NULL && qm__xml_is_drive(n))
        n = qm__xml_next(n);
    return n;
}

/* Without a bus libvirt goes by the name. */
static size_t
choose_bus(xmlDocPtr doc)
{
    xmlNodePtr disk = first_hard_disk(doc);
    xmlNodePtr target = qm__walk_child(disk, "target");
    g_autofree char *bus = qm__walk_get(target, "bus");
    g_autofree char *dev = qm__walk_get(target, "dev");

    for (size_t i = 0; i < G_N_ELEMENTS(buses); i++)
        if (bus != NULL ? strcmp(bus, buses[i].bus) == 0
                        : dev != NULL && g_str_has_prefix(dev, buses[i].prefix))
            return i;
    return 0;
}

static char *
choose_target(xmlDocPtr doc, const char *prefix)
{
    for (char letter = 'a'; letter <= 'z'; letter++) {
        g_autofree char *target = g_strdup_printf("%s%c", prefix, letter);

        if (qm__xml_find_disk(doc, target) == NULL)
            return g_steal_pointer(&target);
    }
    return NULL;
}

/* --- both ---------------------------------------------------------------- */

char *
qm__disk_at(const qm_url *lun, const char *path, const char *format)
{
    g_autoptr(xmlDoc) doc = NULL;
    bool device = lun == NULL && g_str_has_prefix(path, "/dev/");
    xmlNodePtr disk = qm__xml_open("<disk/>", "a disk", &doc, NULL);

    if (disk == NULL)
        g_error("out of memory");
    qm__xml_set(disk, "type",
                lun != NULL ? "network"
                : device    ? "block"
                            : "file");
    qm__xml_set(disk, "device", "disk");
    qm__xml_add_with(disk, "driver", "name", "qemu", "type", format, "cache",
                     "none", "discard", "unmap", NULL);
    if (lun != NULL)
        qm__xml_add_lun(disk, lun);
    else
        qm__xml_set(qm__xml_add(disk, "source"), device ? "dev" : "file", path);
    return qm__walk_text(doc, disk);
}

bool
qm__disk_add(const char *xml, const char *element, char **ret_xml,
             char **ret_target, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL, from = NULL;
    g_autofree char *target = NULL;
    xmlNodePtr devices, disk, given;
    size_t bus;

    if (!qm__walk_parse(xml, "the domain's XML", &doc, error) ||
        !qm__walk_parse(element, "a disk", &from, error))
        return false;
    devices = qm__walk_child(xmlDocGetRootElement(doc), "devices");
    given = qm__walk_child(xmlDocGetRootElement(from), "target");
    bus = choose_bus(doc);
    target = given != NULL ? qm__walk_get(given, "dev")
                           : choose_target(doc, buses[bus].prefix);
    if (devices == NULL || target == NULL ||
        qm__xml_find_disk(doc, target) != NULL)
        return qm__fail(error, QM_ERROR_REFUSED,
                        given != NULL
                            ? "the disk's <target> names no free device"
                            : "no name is left for another disk");
    disk = qm__xml_copy(devices, xmlDocGetRootElement(from));
    if (given == NULL)
        qm__xml_add_with(disk, "target", "dev", target, "bus", buses[bus].bus,
                         NULL);
    *ret_xml = qm__domxml_text(doc);
    *ret_target = g_steal_pointer(&target);
    return true;
}

/* What libvirt tells of one run only, or finds out by itself. */
static void
forget_run(xmlNodePtr disk)
{
    qm__xml_drop(disk, "alias", "address", "backingStore", NULL);
    (void) xmlUnsetProp(qm__xml_child(disk, "source"), BAD_CAST "index");
}

bool
qm__disk_copy(const char *xml, const char *disk, char **ret_xml, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    g_autoptr(xmlDoc) from = NULL;
    xmlNodePtr devices;

    if (!qm__walk_parse(xml, "the domain's XML", &doc, error) ||
        !qm__walk_parse(disk, "a disk", &from, error))
        return false;
    devices = qm__walk_child(xmlDocGetRootElement(doc), "devices");
    forget_run(qm__xml_copy(devices, xmlDocGetRootElement(from)));
    *ret_xml = qm__domxml_text(doc);
    return true;
}

bool
qm__disk_remove(const char *xml, const char *target, char **ret_xml,
                GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNodePtr disk;

    if (!qm__walk_parse(xml, "the domain's XML", &doc, error))
        return false;
    disk = qm__xml_find_disk(doc, target);
    if (disk == NULL)
        return qm__fail(error, QM_ERROR_NOT_FOUND,
                        "its domain XML has no disk %s", target);
    qm__walk_drop(disk);
    *ret_xml = qm__domxml_text(doc);
    return true;
}

char *
qm__disk_text(const char *xml, const char *target)
{
    g_autoptr(qm_disk) disk = qm__disk_named(xml, target);

    return disk != NULL ? g_strdup(disk->xml) : NULL;
}

/* --- its storage --------------------------------------------------------- */

static void
take_type(xmlNodePtr to, const xmlNode *from, const char *otherwise)
{
    g_autofree char *type = qm__walk_get(from, "type");

    if (to != NULL)
        qm__xml_set(to, "type", type != NULL ? type : otherwise);
}

/* Either may be NULL. */
static void
take_storage(xmlNode *disk, const qm_disk *storage)
{
    static const char *const parts[] = {"auth", "source", "backingStore"};
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *model;

    if (disk == NULL || storage == NULL ||
        !qm__walk_parse(storage->xml, "a disk", &doc, NULL))
        return;
    model = xmlDocGetRootElement(doc);
    take_type(disk, model, "file");
    take_type(qm__xml_child(disk, "driver"), qm__xml_child(model, "driver"),
              "raw");
    for (size_t i = 0; i < G_N_ELEMENTS(parts); i++) {
        qm__xml_drop(disk, parts[i], NULL);
        qm__xml_copy(disk, qm__xml_child(model, parts[i]));
    }
}

char *
qm__storage_apply(const qm_disk *storage, const char *xml, const char *target)
{
    g_autoptr(xmlDoc) doc = NULL;

    take_storage(qm__xml_open_disk(xml, target, &doc), storage);
    return doc != NULL ? qm__domxml_text(doc) : g_strdup(xml);
}

char *
qm__disk_with_storage(const char *xml, const char *from, const char *target)
{
    g_autoptr(qm_disk) storage = qm__disk_named(from, target);

    return qm__storage_apply(storage, xml, target);
}

void
qm__xml_set_file(xmlNode *disk, const char *path, const char *format)
{
    xmlNode *source = qm__xml_child(disk, "source");

    if (source == NULL)
        return;
    qm__xml_drop(disk, "backingStore", NULL);
    if (path == NULL)
        return;
    qm__xml_drop(source, "dataStore", NULL); /* libvirt reads the header */
    while (source->properties != NULL &&
           xmlHasProp(source, BAD_CAST "file") == NULL)
        (void) xmlRemoveProp(source->properties);
    qm__xml_set(disk, "type", "file");
    qm__xml_set(source, "file", path);
    qm__xml_set(qm__xml_ensure(disk, "driver"), "type",
                format != NULL ? format : "raw");
}

char *
qm__disk_set_file(const char *xml, const char *target, const char *path,
                  const char *format)
{
    g_autoptr(xmlDoc) doc = NULL;

    qm__xml_set_file(qm__xml_open_disk(xml, target, &doc), path, format);
    return doc != NULL ? qm__domxml_text(doc) : g_strdup(xml);
}

bool
qm__storage_parse(const char *element, qm_disk **ret, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    g_autoptr(qm_disk) d = NULL;

    if (qm__walk_parse(element, "a disk", &doc, NULL) &&
        qm__walk_is(xmlDocGetRootElement(doc), "disk"))
        d = qm__xml_disk(xmlDocGetRootElement(doc));
    if (d == NULL || !qm__source_is_tracked(d) || (d->gated && d->name == NULL))
        return qm__fail(
            error, QM_ERROR_INVALID,
            "expected the XML of one hard disk: a <disk> element with "
            "a valid <source>");
    if (d->format == NULL)
        d->format = g_strdup("raw");
    *ret = g_steal_pointer(&d);
    return true;
}

char *
qm__storage_user(const qm_disk *storage, const char *xml)
{
    g_autoptr(GPtrArray) sources = NULL;
    g_autoptr(qm_domxml) dom = NULL;

    if (!qm__domxml_parse(xml, &dom, NULL) ||
        !qm__sources_read(xml, &sources, NULL))
        return NULL;
    QM_EACH_IN (const qm_disk, disk, dom->disks)
        if (storage->gated && qm__url_same_lun(disk->url, storage->url))
            return g_strdup(disk->target);
    QM_EACH_IN (const qm_disk, s, sources)
        if (strcmp(s->source, storage->source) == 0)
            return g_strdup(s->target);
    return NULL;
}

/* --- in a snapshot ------------------------------------------------------- */

static void
release_domain(xmlNode *domain, const char *xml)
{
    g_autofree char *gates = NULL;
    g_autoptr(GPtrArray) started = NULL;

    (void) qm__marks_drop(domain); /* older snapshots have none */
    if (!qm__domxml_for_gates(xml, &gates, NULL) ||
        !qm__sources_read(gates, &started, NULL))
        return;
    for (xmlNode *n = qm__xml_child(qm__xml_child(domain, "devices"), "disk");
         n != NULL; n = qm__xml_next(n)) {
        g_autoptr(qm_disk) s = qm__xml_disk(n);
        g_autoptr(qm_disk) defined = qm__disk_named(xml, s->target);
        const qm_disk *own = qm__disks_find(started, s->target);

        if (own != NULL && qm__source_is_tracked(s) &&
            strcmp(own->source, s->source) == 0)
            take_storage(n, defined);
    }
}

char *
qm__snapshot_release(const char *snapshot, const char *xml)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlChar *text = NULL;
    char *copy;

    if (!qm__walk_parse(snapshot, "a snapshot", &doc, NULL))
        return g_strdup(snapshot);
    for (xmlNode *n = xmlDocGetRootElement(doc)->children; n != NULL;
         n = n->next)
        if (qm__walk_is(n, "domain") || qm__walk_is(n, "inactiveDomain"))
            release_domain(n, xml);
    xmlDocDumpMemoryEnc(doc, &text, &(int){0}, "UTF-8");
    copy = g_strdup((const char *) text);
    xmlFree(text);
    return copy;
}
