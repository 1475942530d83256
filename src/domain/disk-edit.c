/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <string.h>
#include <uuid/uuid.h>
#include "disk-edit.h"
#include "domxml-internal.h"
#include "base/url.h"

/* Where a disk can come and go while the guest runs; the first is for guests
 * whose own disk is elsewhere. */
static const struct {
    const char *bus, *prefix;
} buses[] = {{"virtio", "vd"}, {"scsi", "sd"}, {"usb", "sd"}};

/* The next <disk> after @n, among its siblings; NULL: no more. */
static xmlNodePtr
next_disk(xmlNodePtr n)
{
    while (n != NULL && !qm__walk_is(n, "disk"))
        n = n->next;
    return n;
}

static xmlNodePtr
first_disk(const xmlNode *domain)
{
    xmlNodePtr devices = qm__walk_child(domain, "devices");

    return devices != NULL ? next_disk(devices->children) : NULL;
}

static xmlNodePtr
disk_of(const xmlNode *domain, const char *target)
{
    xmlNodePtr n = first_disk(domain);

    for (; n != NULL; n = next_disk(n->next)) {
        xmlNodePtr element = qm__walk_child(n, "target");

        if (element != NULL && qm__walk_has(element, "dev", target))
            break;
    }
    return n;
}

static xmlNodePtr
find_disk(xmlDocPtr doc, const char *target)
{
    return disk_of(xmlDocGetRootElement(doc), target);
}

/* --- making one ---------------------------------------------------------- */

static xmlNodePtr
add(xmlNodePtr parent, const char *name)
{
    xmlNodePtr child = xmlNewChild(parent, NULL, BAD_CAST name, NULL);

    if (child == NULL)
        g_error("out of memory");
    return child;
}

static void
set(xmlNodePtr node, const char *name, const char *value)
{
    if (xmlSetProp(node, BAD_CAST name, BAD_CAST value) == NULL)
        g_error("out of memory");
}

static void
add_login(xmlNodePtr disk, const qm_url *url)
{
    const char *name = qm__url_secret_name(url);
    xmlNodePtr auth, secret;
    uuid_t uuid;

    if (url->user == NULL)
        return;
    auth = add(disk, "auth");
    set(auth, "username", url->user);
    secret = add(auth, "secret");
    set(secret, "type", "iscsi");
    set(secret, uuid_parse(name, uuid) == 0 ? "uuid" : "usage", name);
}

/* "host:port", "[v6]:port" */
static void
add_host(xmlNodePtr source, const char *portal)
{
    const char *colon = strrchr(portal, ':');
    g_autofree char *address = g_strndup(portal, (gsize) (colon - portal));
    xmlNodePtr host = add(source, "host");

    if (address[0] == '[') { /* as libvirt has it */
        address[strlen(address) - 1] = '\0';
        memmove(address, address + 1, strlen(address));
    }
    set(host, "name", address);
    set(host, "port", colon + 1);
}

static void
add_source(xmlNodePtr disk, const qm_url *url)
{
    g_autofree char *name = g_strdup_printf("%s/%d", url->iqn, url->lun);
    xmlNodePtr source = add(disk, "source");

    set(source, "protocol", "iscsi");
    set(source, "name", name);
    add_host(source, url->portal);
    for (char **portal = url->more; portal != NULL && *portal != NULL; portal++)
        add_host(source, *portal);
}

static void
add_target(xmlNodePtr disk, const char *bus, const char *target)
{
    xmlNodePtr element = add(disk, "target");

    set(element, "dev", target);
    set(element, "bus", bus);
}

/* --- a name -------------------------------------------------------------- */

static xmlNodePtr
first_hard_disk(xmlDocPtr doc)
{
    xmlNodePtr n = first_disk(xmlDocGetRootElement(doc));

    while (n != NULL && (qm__walk_has(n, "device", "cdrom") ||
                         qm__walk_has(n, "device", "floppy")))
        n = next_disk(n->next);
    return n;
}

/* Without a bus libvirt goes by the name. */
static size_t
choose_bus(xmlDocPtr doc)
{
    xmlNodePtr disk = first_hard_disk(doc);
    xmlNodePtr target = disk != NULL ? qm__walk_child(disk, "target") : NULL;
    g_autofree char *bus = target != NULL ? qm__walk_get(target, "bus") : NULL;
    g_autofree char *dev = target != NULL ? qm__walk_get(target, "dev") : NULL;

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

        if (find_disk(doc, target) == NULL)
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
    xmlNodePtr disk, driver;

    if (!qm__walk_parse("<disk/>", "a disk", &doc, NULL))
        g_error("out of memory");
    disk = xmlDocGetRootElement(doc);
    set(disk, "type", lun != NULL ? "network" : device ? "block" : "file");
    set(disk, "device", "disk");
    driver = add(disk, "driver");
    set(driver, "name", "qemu");
    set(driver, "type", format);
    set(driver, "cache", "none");
    set(driver, "discard", "unmap");
    if (lun != NULL) {
        add_login(disk, lun);
        add_source(disk, lun);
    } else {
        set(add(disk, "source"), device ? "dev" : "file", path);
    }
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
    if (devices == NULL || target == NULL || find_disk(doc, target) != NULL) {
        g_set_error(error, QM_ERROR, QM_ERROR_REFUSED,
                    given != NULL ? "the disk's <target> names no free device"
                                  : "no name is left for another disk");
        return false;
    }
    disk = xmlDocCopyNode(xmlDocGetRootElement(from), doc, 1);
    if (disk == NULL || xmlAddChild(devices, disk) == NULL)
        g_error("out of memory");
    if (given == NULL)
        add_target(disk, buses[bus].bus, target);
    *ret_xml = qm__domxml_text(doc);
    *ret_target = g_steal_pointer(&target);
    return true;
}

/* What libvirt tells of one run only, or finds out by itself. */
static void
forget_run(xmlNodePtr disk)
{
    static const char *const names[] = {"alias", "address", "backingStore"};
    xmlNodePtr source = qm__walk_child(disk, "source");

    for (size_t i = 0; i < G_N_ELEMENTS(names); i++)
        qm__walk_drop(qm__walk_child(disk, names[i]));
    if (source != NULL)
        (void) xmlUnsetProp(source, BAD_CAST "index");
}

bool
qm__disk_copy(const char *xml, const char *disk, char **ret_xml, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    g_autoptr(xmlDoc) from = NULL;
    xmlNodePtr devices, copy;

    if (!qm__walk_parse(xml, "the domain's XML", &doc, error) ||
        !qm__walk_parse(disk, "a disk", &from, error))
        return false;
    devices = qm__walk_child(xmlDocGetRootElement(doc), "devices");
    copy = xmlDocCopyNode(xmlDocGetRootElement(from), doc, 1);
    if (copy == NULL || devices == NULL || xmlAddChild(devices, copy) == NULL)
        g_error("out of memory");
    forget_run(copy);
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
    disk = find_disk(doc, target);
    if (disk == NULL) {
        g_set_error(error, QM_ERROR, QM_ERROR_NOT_FOUND,
                    "its domain XML has no disk %s", target);
        return false;
    }
    qm__walk_drop(disk);
    *ret_xml = qm__domxml_text(doc);
    return true;
}

char *
qm__disk_text(const char *xml, const char *target)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNodePtr disk;

    if (!qm__walk_parse(xml, "the domain's XML", &doc, NULL))
        return NULL;
    disk = find_disk(doc, target);
    return disk != NULL ? qm__walk_text(doc, disk) : NULL;
}

/* --- its storage --------------------------------------------------------- */

static void
take_type(xmlNodePtr to, const xmlNode *from, const char *otherwise)
{
    g_autofree char *type = from != NULL ? qm__walk_get(from, "type") : NULL;

    if (to != NULL)
        set(to, "type", type != NULL ? type : otherwise);
}

void
qm__disk_take_storage(xmlNode *domain, const char *from, const char *target)
{
    static const char *const parts[] = {"auth", "source", "backingStore"};
    xmlNodePtr disk = disk_of(domain, target), model;
    g_autoptr(xmlDoc) doc = NULL;

    if (disk == NULL || !qm__walk_parse(from, "the domain's XML", &doc, NULL) ||
        (model = find_disk(doc, target)) == NULL)
        return;
    take_type(disk, model, "file");
    take_type(qm__walk_child(disk, "driver"), qm__walk_child(model, "driver"),
              "raw");
    for (size_t i = 0; i < G_N_ELEMENTS(parts); i++) {
        xmlNodePtr part = qm__walk_child(model, parts[i]);

        qm__walk_drop(qm__walk_child(disk, parts[i]));
        if (part != NULL &&
            xmlAddChild(disk, xmlDocCopyNode(part, disk->doc, 1)) == NULL)
            g_error("out of memory");
    }
}

char *
qm__disk_with_storage(const char *xml, const char *from, const char *target)
{
    g_autoptr(xmlDoc) doc = NULL;

    if (!qm__walk_parse(xml, "the domain's XML", &doc, NULL))
        return g_strdup(xml);
    qm__disk_take_storage(xmlDocGetRootElement(doc), from, target);
    return qm__domxml_text(doc);
}
