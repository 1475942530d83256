/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Invariant: what the guest sees stays as it is; else its saved memory would
 * not fit.
 */
#include "config.h"
#include <string.h>
#include "base/xml-walk.h"
#include "disk-schema.h"
#include "travel-xml.h"

/* --- reading ------------------------------------------------------------- */

static xmlNode *
devices_of(xmlDoc *doc)
{
    return qm__walk_child(xmlDocGetRootElement(doc), "devices");
}

/* The first, or the one after @disk; NULL: no more. */
static xmlNode *
next_disk(xmlDoc *doc, xmlNode *disk)
{
    xmlNode *devices = devices_of(doc);

    disk = disk != NULL ? disk->next
                        : (devices != NULL ? devices->children : NULL);
    while (disk != NULL && !qm__walk_is(disk, "disk"))
        disk = disk->next;
    return disk;
}

static char *
child_get(const xmlNode *node, const char *child, const char *name)
{
    const xmlNode *n = node != NULL ? qm__walk_child(node, child) : NULL;

    return n != NULL ? qm__walk_get(n, name) : NULL;
}

static bool
is_hard_disk(const xmlNode *disk)
{
    g_autofree char *device = qm__walk_get(disk, "device");

    return device == NULL || strcmp(device, "disk") == 0 ||
           strcmp(device, "lun") == 0;
}

/* Of a file or device of its host; what QEMU reaches by itself is
 * "iscsi:iqn…/1", say.  NULL: nothing. */
static char *
path_of(const xmlNode *disk)
{
    g_autofree char *protocol = child_get(disk, "source", "protocol");
    g_autofree char *name = child_get(disk, "source", "name");
    char *file = child_get(disk, "source", "file");

    if (file == NULL)
        file = child_get(disk, "source", "dev");
    if (file == NULL && protocol != NULL)
        file = g_strconcat(protocol, ":", name != NULL ? name : "", NULL);
    return file;
}

static bool
is_device(const xmlNode *disk)
{
    return qm__walk_has(disk, "type", "block");
}

static bool
is_network(const xmlNode *disk)
{
    return qm__walk_has(disk, "type", "network");
}

/* NULL: nothing. */
static const char *
obstacle(const xmlNode *disk, const char *path, const char *format)
{
    if ((!qm__walk_has(disk, "type", "file") && !is_device(disk) &&
         !is_network(disk)) ||
        path == NULL)
        return "is neither a file nor a device";
    if (strcmp(format, "raw") != 0 && strcmp(format, "qcow2") != 0)
        return "is neither raw nor qcow2";
    if (qm__walk_has(disk, "device", "lun"))
        return "passes SCSI commands through to a device";
    if (qm__walk_child(disk, "shareable") != NULL)
        return "is shared with other VMs";
    if (qm__walk_child(disk, "transient") != NULL)
        return "is transient: what was written to it would be lost";
    if (qm__walk_child(disk, "mirror") != NULL)
        return "is being copied or merged by another block job";
    return NULL;
}

/* libvirt accepts it in <source> and next to it. */
static char *
encryption_of(const xmlNode *image)
{
    xmlNode *element =
        qm__walk_child(qm__walk_child(image, "source"), "encryption");
    g_autofree char *secret = NULL;

    if (element == NULL)
        element = qm__walk_child(image, "encryption");
    if (element == NULL)
        return NULL;
    secret = qm__walk_text(element->doc, qm__walk_child(element, "secret"));
    /* libvirt 9.0 cannot start a VM from an overlay that names no engine. */
    return g_strdup_printf(
        "<encryption format='luks' engine='qemu'>%s</encryption>", secret);
}

/* @node: a <disk> or a <backingStore>. */
static bool
read_image(xmlNode *node, send_disk *image, GError **error)
{
    g_autofree char *unknown = send_disk_unknown_part(node);
    const char *why;

    image->path = path_of(node);
    image->format = child_get(
        node, qm__walk_is(node, "disk") ? "driver" : "format", "type");
    if (image->format == NULL)
        image->format = g_strdup("raw");
    why = obstacle(node, image->path, image->format);
    if (why != NULL) {
        g_set_error(error, QM_ERROR, QM_ERROR_REFUSED, "%s %s",
                    image->path != NULL ? image->path : "it", why);
        return false;
    }
    if (unknown != NULL) {
        g_set_error(error, QM_ERROR, QM_ERROR_REFUSED,
                    "its XML has %s, which quickmig send does not support: "
                    "detach the disk or copy it into a plain image",
                    unknown);
        return false;
    }
    image->network = is_network(node);
    image->device = is_device(node) || image->network;
    image->encryption = encryption_of(node);
    return true;
}

static bool
read_chain(xmlNode *node, send_disk *d, GError **error)
{
    for (send_disk *image = d; read_image(node, image, error);
         image = image->backing) {
        d->needs_secret |= image->encryption != NULL;
        node = qm__walk_child(node, "backingStore");
        image->chain_ends =
            node != NULL && qm__walk_child(node, "source") == NULL;
        if (node == NULL || image->chain_ends)
            return true;
        image->backing = g_new0(send_disk, 1);
    }
    return false;
}

static bool
read_disk(xmlNode *disk, const char *vm, GPtrArray *disks, GError **error)
{
    g_autofree char *cache = child_get(disk, "driver", "cache");
    send_disk *d = g_new0(send_disk, 1);

    d->target = child_get(disk, "target", "dev");
    if (!read_chain(disk, d, error)) {
        g_prefix_error(error, "disk %s of %s cannot be sent: ",
                       d->target != NULL ? d->target : "?", vm);
        send_disk_free(d);
        return false;
    }
    /* Beside a device there is no room for files. */
    d->overlay = d->device
                     ? g_strdup_printf(SEND_IMAGES "/%s-%s", vm, d->target)
                     : g_strdup(d->path);
    d->fixed = qm__walk_child(disk, "readonly") != NULL;
    d->ignores_flush = g_strcmp0(cache, "unsafe") == 0;
    g_ptr_array_add(disks, d);
    return true;
}

/* Disks that libvirt does not know would stay behind unnoticed. */
static bool
check_command_line(xmlDoc *doc, const char *vm, GError **error)
{
    static const char *const options[] = {
        "drive", "blockdev", "hda", "hdb", "hdc", "hdd", "snapshot", NULL};
    const xmlNode *line =
        qm__walk_child(xmlDocGetRootElement(doc), "commandline");

    for (const xmlNode *n = line != NULL ? line->children : NULL; n != NULL;
         n = n->next) {
        g_autofree char *value =
            qm__walk_is(n, "arg") ? qm__walk_get(n, "value") : NULL;

        if (value != NULL && value[0] == '-' &&
            g_strv_contains(options, value + strspn(value, "-"))) {
            g_set_error(error, QM_ERROR, QM_ERROR_REFUSED,
                        "%s cannot be sent: it has %s in <qemu:commandline>: "
                        "define its disks with <disk>",
                        vm, value);
            return false;
        }
    }
    return true;
}

bool
send_xml_disks(const char *xml, GPtrArray *disks, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    g_autofree char *vm = NULL;

    if (!qm__walk_parse(xml, "the VM's XML", &doc, error))
        return false;
    vm = qm__walk_content(qm__walk_child(xmlDocGetRootElement(doc), "name"));
    for (xmlNode *n = next_disk(doc, NULL); n != NULL; n = next_disk(doc, n))
        if (is_hard_disk(n) && !read_disk(n, vm, disks, error))
            return false;
    return check_command_line(doc, vm, error);
}

GStrv
send_xml_media(const char *xml)
{
    g_autoptr(GStrvBuilder) found = g_strv_builder_new();
    g_autoptr(xmlDoc) doc = NULL;

    if (qm__walk_parse(xml, "the VM's XML", &doc, NULL))
        for (xmlNode *n = next_disk(doc, NULL); n != NULL;
             n = next_disk(doc, n)) {
            g_autofree char *path = child_get(n, "source", "file");

            if (!is_hard_disk(n) && path != NULL)
                g_strv_builder_add(found, path);
        }
    return g_strv_builder_end(found);
}

/* --- changing ------------------------------------------------------------ */

static void
set(xmlNode *node, const char *name, const char *value)
{
    if (xmlSetProp(node, BAD_CAST name, BAD_CAST value) == NULL)
        g_error("out of memory");
}

static xmlNode *
add(xmlNode *parent, const char *name)
{
    xmlNode *node = xmlNewChild(parent, NULL, BAD_CAST name, NULL);

    if (node == NULL)
        g_error("out of memory");
    return node;
}

static void
add_encryption(xmlNode *source, const char *xml)
{
    g_autoptr(xmlDoc) doc = NULL;

    if (!qm__walk_parse(xml, "a disk's encryption", &doc, NULL) ||
        xmlAddChild(source, xmlDocCopyNode(xmlDocGetRootElement(doc),
                                           source->doc, 1)) == NULL)
        g_error("out of memory"); /* encryption_of() has made the text */
}

/* <source> of overlay @n in @parent, and what kind of disk @disk is with it. */
static void
add_source(xmlNode *parent, const send_disk *d, const send_places *p,
           unsigned n)
{
    g_autofree char *file =
        p->there ? send_overlay_there(d, n) : send_overlay(d, n);
    bool device = n == 0 && (p->there ? d->device_there : d->device);
    const char *encryption = p->there ? d->encryption_there : d->encryption;
    xmlNode *source = add(parent, "source");

    set(parent, "type", device ? "block" : "file");
    set(source, device ? "dev" : "file", file);
    if (encryption != NULL)
        add_encryption(source, encryption);
}

static const char *
format_of(const send_disk *d, const send_places *p, unsigned n)
{
    if (n > 0)
        return "qcow2";
    return p->there && d->format_there != NULL ? d->format_there : d->format;
}

/* What lies below overlay @n.  All of it is named: libvirt need not look into
 * the files, which name those of the other host. */
static void
add_chain(xmlNode *parent, const send_disk *d, const send_places *p, unsigned n)
{
    while (n > 0 || d->keeps_backing) {
        if (n > 0)
            n--;
        else
            d = d->backing;
        parent = add(parent, "backingStore");
        set(add(parent, "format"), "type", format_of(d, p, n));
        add_source(parent, d, p, n);
    }
    (void) add(parent, "backingStore");
}

/* Its own, or an overlay?  A definition may have another disk by that name for
 * the next boot. */
static bool
is_file_of(const send_disk *d, const char *file)
{
    size_t length = strlen(d->overlay);

    return g_strcmp0(file, d->path) == 0 ||
           (file != NULL && strncmp(file, d->overlay, length) == 0 &&
            g_str_has_prefix(file + length, ".quickmig"));
}

/* Unlinks the <backingStore> in which libvirt keeps the original description of
 * @path while overlays cover it; NULL: there is none. */
static xmlNode *
take_original(xmlNode *node, const char *path)
{
    while ((node = qm__walk_child(node, "backingStore")) != NULL) {
        g_autofree char *file = path_of(node);

        if (g_strcmp0(file, path) == 0)
            break;
    }
    xmlUnlinkNode(node);
    return node;
}

/* With its encryption, labels and backing chain.  Frees @original. */
static void
restore_original(xmlNode *disk, xmlNode *original)
{
    xmlNode *source = qm__walk_child(original, "source");
    xmlNode *backing = qm__walk_child(original, "backingStore");

    set(disk, "type", is_device(original) ? "block" : "file");
    xmlUnlinkNode(source);
    (void) xmlAddChild(disk, source); /* cannot fail within one document */
    if (backing != NULL && qm__walk_child(backing, "source") != NULL) {
        xmlUnlinkNode(backing);
        (void) xmlAddChild(disk, backing);
    }
    xmlFreeNode(original);
}

static void
place_disk(xmlNode *disk, const send_disk *d, const send_places *p)
{
    static const char *const old[] = {"source", "backingStore", "mirror",
                                      "auth", "encryption"};
    unsigned n = d->fixed ? 0 : p->rounds;
    xmlNode *driver = qm__walk_child(disk, "driver");
    g_autofree char *now = path_of(disk);
    xmlNode *original;

    if (!is_file_of(d, now) ||
        (!p->there && n == 0 && strcmp(now, d->path) == 0))
        return; /* another one, or as it should be */
    original = !p->there && n == 0 ? take_original(disk, d->path) : NULL;
    for (size_t i = 0; i < G_N_ELEMENTS(old); i++)
        qm__walk_drop(qm__walk_child(disk, old[i]));
    set(driver != NULL ? driver : add(disk, "driver"), "type",
        format_of(d, p, n));
    if (original != NULL)
        restore_original(disk, original);
    else
        add_source(disk, d, p, n);
    if (n > 0 || (p->there && d->keeps_backing))
        add_chain(disk, d, p, n);
}

static void
place_medium(xmlNode *drive, const send_places *p)
{
    g_autofree char *path = child_get(drive, "source", "file");

    if (path == NULL || p->missing == NULL ||
        !g_strv_contains(p->missing, path))
        return;
    qm__walk_drop(qm__walk_child(drive, "source"));
    qm__walk_drop(qm__walk_child(drive, "backingStore"));
}

static const send_disk *
find_disk(const GPtrArray *disks, const char *target)
{
    for (guint i = 0; i < disks->len; i++) {
        const send_disk *d = disks->pdata[i];

        if (g_strcmp0(d->target, target) == 0)
            return d;
    }
    return NULL;
}

bool
send_is_sent(const GPtrArray *disks, const send_disk *disk)
{
    const send_disk *sent = find_disk(disks, disk->target);

    return sent != NULL && is_file_of(sent, disk->path);
}

const char *
send_network(const char *const *networks, const char *name)
{
    size_t length = strlen(name);

    for (size_t i = 0; networks != NULL && networks[i] != NULL; i++)
        if (strncmp(networks[i], name, length) == 0 &&
            networks[i][length] == '=')
            return networks[i] + length + 1;
    return name;
}

static void
place_interface(xmlNode *interface, const send_places *p)
{
    static const char *const kinds[] = {"network", "bridge", "dev"};
    xmlNode *source = qm__walk_child(interface, "source");

    for (size_t i = 0; source != NULL && i < G_N_ELEMENTS(kinds); i++) {
        g_autofree char *name = qm__walk_get(source, kinds[i]);

        if (name != NULL && strcmp(send_network(p->networks, name), name) != 0)
            set(source, kinds[i], send_network(p->networks, name));
    }
}

bool
send_xml_place(const char *xml, const send_places *places, char **ret_xml,
               GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *devices;

    if (!qm__walk_parse(xml, "the VM's XML", &doc, error))
        return false;
    for (xmlNode *n = next_disk(doc, NULL); n != NULL; n = next_disk(doc, n)) {
        g_autofree char *target = child_get(n, "target", "dev");
        const send_disk *d = find_disk(places->disks, target);

        if (d != NULL)
            place_disk(n, d, places);
        else if (!is_hard_disk(n))
            place_medium(n, places);
    }
    devices = devices_of(doc);
    for (xmlNode *n = devices != NULL ? devices->children : NULL; n != NULL;
         n = n->next)
        if (qm__walk_is(n, "interface"))
            place_interface(n, places);
    *ret_xml = qm__walk_text(doc, xmlDocGetRootElement(doc));
    return true;
}

/* --- checkpoints --------------------------------------------------------- */

char *
send_xml_checkpoint(const char *xml, const GPtrArray *disks, unsigned round)
{
    GString *out = g_string_new("<domainsnapshot><disks>");
    g_autoptr(xmlDoc) doc = NULL;

    /* libvirt takes those that are not named, too. */
    if (qm__walk_parse(xml, "the VM's XML", &doc, NULL))
        for (xmlNode *n = next_disk(doc, NULL); n != NULL;
             n = next_disk(doc, n)) {
            g_autofree char *target = child_get(n, "target", "dev");
            const send_disk *d = find_disk(disks, target);
            g_autofree char *file =
                d != NULL && !d->fixed ? send_overlay(d, round) : NULL;
            g_autofree char *line =
                file != NULL
                    ? g_markup_printf_escaped(
                          "<disk name='%s' snapshot='external' type='file'>"
                          "<driver type='qcow2'/><source file='%s'>",
                          target, file)
                    : g_markup_printf_escaped("<disk name='%s' snapshot='no'/>",
                                              target != NULL ? target : "");

            g_string_append(out, line);
            /* Otherwise the guest's writes would be stored as clear text. */
            if (file != NULL)
                g_string_append_printf(out, "%s</source></disk>",
                                       d->encryption != NULL ? d->encryption
                                                             : "");
        }
    g_string_append(out, "</disks></domainsnapshot>");
    return g_string_free(out, FALSE);
}
