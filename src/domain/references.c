/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * libvirt spells a reference the same way in every device: a path is an
 * attribute such as file or path, a secret is <secret>, a host device is an
 * <address> in a <source>.  So one walk over all elements finds them, also in
 * devices that are newer than this code.  Only what a start creates or does
 * without has to be known by name.
 */
#include "config.h"
#include <string.h>
#include "base/each.h"
#include "references.h"
#include "domxml-internal.h"

#define FIELDS 5

static const char *const path_attributes[] = {
    "file",  "dev",        "dir",     "path", "socket", "template",
    "evdev", "rendernode", "keyfile", "tap",  "vhost",  NULL};
/* Elements whose text is a path. */
static const char *const path_elements[] = {
    "kernel", "initrd",   "dtb",   "shim", "loader",  "emulator",
    "table",  "database", "nvram", "path", "backend", NULL};
/* Their paths are files that QEMU loads. */
static const char *const loaded[] = {"kernel", "initrd", "dtb",      "shim",
                                     "loader", "table",  "emulator", "rom",
                                     "entry",  NULL};
/* Their paths are created by a start. */
static const char *const created[] = {"log",    "nvram", "path",     "graphics",
                                      "listen", "audio", "varstore", NULL};
/* Nothing in them is needed for a start. */
static const char *const ignored[] = {"metadata", "mirror", NULL};
/* libvirt creates directories below these itself. */
static const char *const libvirts_own[] = {
    "/var/lib/libvirt/qemu/", "/var/lib/libvirt/swtpm/", "/var/log/libvirt/",
    "/run/libvirt/",          "/var/run/libvirt/",       NULL};

/* --- the list ------------------------------------------------------------ */

static void
free_reference(gpointer p)
{
    qm_reference *r = p;

    g_free(r->name);
    g_free(r->detail);
    g_free(r->user);
    g_free(r);
}

GPtrArray *
qm__references_new(void)
{
    return g_ptr_array_new_with_free_func(free_reference);
}

void
qm__references_add(GPtrArray *references, qm_reference_kind kind,
                   unsigned flags, const char *name, const char *detail,
                   const char *user)
{
    qm_reference *r = g_new0(qm_reference, 1);

    *r = (qm_reference){kind, flags, g_strdup(name),
                        g_strdup(detail != NULL ? detail : ""), g_strdup(user)};
    g_ptr_array_add(references, r);
}

char *
qm__references_format(const GPtrArray *references)
{
    GString *text = g_string_new(NULL);

    QM_EACH_IN (const qm_reference, r, references) {
        g_autofree char *name = g_strescape(r->name, NULL);
        g_autofree char *detail = g_strescape(r->detail, NULL);
        g_autofree char *user = g_strescape(r->user, NULL);

        g_string_append_printf(text, "%u\t%u\t%s\t%s\t%s\n", (unsigned) r->kind,
                               r->flags, name, detail, user);
    }
    return g_string_free(text, FALSE);
}

GPtrArray *
qm__references_parse(const char *text)
{
    GPtrArray *references = qm__references_new();
    g_auto(GStrv) lines = g_strsplit(text, "\n", -1);

    for (char **line = lines; *line != NULL; line++) {
        g_auto(GStrv) f = g_strsplit(*line, "\t", -1);
        g_autofree char *name = NULL, *detail = NULL, *user = NULL;
        guint64 kind, flags;

        if (g_strv_length(f) != FIELDS ||
            !g_ascii_string_to_unsigned(f[0], 10, 0, QM_REF_KINDS - 1, &kind,
                                        NULL) ||
            !g_ascii_string_to_unsigned(f[1], 10, 0, G_MAXUINT, &flags, NULL))
            continue;
        name = g_strcompress(f[2]);
        detail = g_strcompress(f[3]);
        user = g_strcompress(f[4]);
        qm__references_add(references, (qm_reference_kind) kind,
                           (unsigned) flags, name, detail, user);
    }
    return references;
}

/* --- elements ------------------------------------------------------------ */

typedef struct {
    GPtrArray *references;
    const char *user;
} walk;

static bool
is_one_of(const xmlNode *n, const char *const *names)
{
    return g_strv_contains(names, (const char *) n->name);
}

static bool
child_has(const xmlNode *n, const char *child, const char *attribute,
          const char *value)
{
    return qm__walk_has(qm__walk_child(n, child), attribute, value);
}

static void
add(const walk *w, qm_reference_kind kind, unsigned flags, const char *name,
    const char *detail)
{
    qm__references_add(w->references, kind, flags, name, detail, w->user);
}

/* False: @n has no such attribute. */
static bool
add_named(const walk *w, const xmlNode *n, const char *attribute,
          qm_reference_kind kind, unsigned flags, const char *detail_attribute)
{
    g_autofree char *name = qm__walk_get(n, attribute);
    g_autofree char *detail =
        detail_attribute != NULL ? qm__walk_get(n, detail_attribute) : NULL;

    if (name != NULL)
        add(w, kind, flags, name, detail);
    return name != NULL;
}

/* --- paths --------------------------------------------------------------- */

static unsigned
image_flags(const xmlNode *source)
{
    const xmlNode *disk = source->parent;

    return (child_has(disk, "driver", "type", "qcow2") ||
            child_has(disk, "format", "type", "qcow2")) &&
                   qm__walk_child(disk, "backingStore") == NULL
               ? QM_REF_QCOW2
               : 0;
}

static bool
is_created(const xmlNode *n, const char *attribute)
{
    return is_one_of(n, created) || qm__walk_has(n, "mode", "bind") ||
           qm__walk_has(n, "mode", "server") ||
           /* the output file of a character device, a TPM's state */
           (strcmp(attribute, "path") == 0 &&
            (qm__walk_has(n->parent, "type", "file") ||
             qm__walk_has(n->parent, "type", "emulator")));
}

static bool
is_libvirts_own(const char *path)
{
    for (const char *const *top = libvirts_own; *top != NULL; top++)
        if (g_str_has_prefix(path, *top))
            return true;
    return false;
}

/* @attribute "": @path is the element's text. */
static void
add_path(const walk *w, const xmlNode *n, const char *attribute,
         const char *path)
{
    g_autofree char *directory = NULL;

    if (path == NULL || !g_path_is_absolute(path))
        return;
    if (strcmp(attribute, "template") == 0) {
        add(w, QM_REF_FILE, QM_REF_TEMPLATE, path, NULL);
    } else if (is_created(n, attribute) || qm__walk_is(n->parent, "nvram")) {
        directory = g_path_get_dirname(path);
        if (!is_libvirts_own(path))
            add(w, QM_REF_DIRECTORY, 0, directory, NULL);
    } else if (qm__walk_has(n->parent, "type", "pipe")) {
        add(w, QM_REF_PIPE, 0, path, NULL);
    } else if (is_one_of(n, loaded)) {
        add(w, QM_REF_FILE, 0, path, NULL);
    } else {
        add(w, QM_REF_PATH, image_flags(n), path, NULL);
    }
}

static void
find_paths(const walk *w, const xmlNode *n)
{
    for (const char *const *a = path_attributes; *a != NULL; a++) {
        g_autofree char *path = qm__walk_get(n, *a);

        /* The others are inside the guest. */
        if (!qm__walk_is(n, "target") || strcmp(*a, "path") == 0)
            add_path(w, n, *a, path);
    }
    if (is_one_of(n, path_elements)) {
        g_autofree char *text = qm__walk_content(n);

        add_path(w, n, "", text);
    }
}

/* --- host devices -------------------------------------------------------- */

/* Decimal, octal or hexadecimal, as libvirt reads it; missing: 0. */
static unsigned
number(const xmlNode *n, const char *attribute)
{
    g_autofree char *text = qm__walk_get(n, attribute);

    return text != NULL ? (unsigned) g_ascii_strtoull(text, NULL, 0) : 0;
}

static void
add_device(const walk *w, const char *what, const char *directory, char *id)
{
    g_autofree char *name = g_strconcat(what, " ", id, NULL);
    g_autofree char *path = g_build_filename(directory, id, NULL);

    add(w, QM_REF_DEVICE, 0, name, path);
    g_free(id);
}

static bool
has(const xmlNode *n, const char *attribute)
{
    return n != NULL && xmlHasProp(n, BAD_CAST attribute) != NULL;
}

static void
add_usb_product(const walk *w, const xmlNode *source)
{
    g_autofree char *id = g_strdup_printf(
        "%04x:%04x", number(qm__walk_child(source, "vendor"), "id"),
        number(qm__walk_child(source, "product"), "id"));
    g_autofree char *name = g_strconcat("USB device ", id, NULL);

    add(w, QM_REF_USB, 0, name, id);
}

static void
find_host_device(const walk *w, const xmlNode *source)
{
    const xmlNode *a = qm__walk_child(source, "address");
    const xmlNode *adapter = qm__walk_child(source, "adapter");
    g_autofree char *host = qm__walk_get(adapter, "name");

    if (qm__walk_child(source, "vendor") != NULL)
        add_usb_product(w, source);
    else if (has(source, "wwpn"))
        add_device(w, "vhost-scsi target", "/sys/kernel/config/target/vhost",
                   qm__walk_get(source, "wwpn"));
    else if (has(a, "slot"))
        add_device(w, "PCI device", "/sys/bus/pci/devices",
                   g_strdup_printf("%04x:%02x:%02x.%x", number(a, "domain"),
                                   number(a, "bus"), number(a, "slot"),
                                   number(a, "function")));
    else if (has(a, "device"))
        add_device(w, "USB device", "/dev/bus/usb",
                   g_strdup_printf("%03u/%03u", number(a, "bus"),
                                   number(a, "device")));
    else if (has(a, "uuid"))
        add_device(w, "mediated device", "/sys/bus/mdev/devices",
                   qm__walk_get(a, "uuid"));
    else if (has(a, "unit") && host != NULL)
        add_device(w, "SCSI device", "/sys/bus/scsi/devices",
                   g_strdup_printf("%s:%u:%u:%u",
                                   host + strcspn(host, "0123456789"),
                                   number(a, "bus"), number(a, "target"),
                                   number(a, "unit")));
}

/* --- named objects ------------------------------------------------------- */

/* In the order of netmap.c. */
static void
find_network(const walk *w, const xmlNode *source)
{
    g_autofree char *device = qm__walk_get(source, "dev");

    if (!add_named(w, source, "network", QM_REF_NETWORK, QM_REF_INTERFACE,
                   "portgroup") &&
        !add_named(w, source, "bridge", QM_REF_BRIDGE, QM_REF_INTERFACE,
                   NULL) &&
        device != NULL && !g_path_is_absolute(device))
        add(w, QM_REF_LINK, QM_REF_INTERFACE, device, NULL);
}

static void
find_objects(const walk *w, const xmlNode *n)
{
    if (qm__walk_is(n, "secret") &&
        !add_named(w, n, "uuid", QM_REF_SECRET, 0, NULL))
        (void) add_named(w, n, "usage", QM_REF_SECRET, 0, NULL);
    (void) add_named(w, n, "secret", QM_REF_SECRET, 0, NULL);
    if (qm__walk_is(n, "filterref"))
        (void) add_named(w, n, "filter", QM_REF_FILTER, 0, NULL);
    if (has(n, "volume"))
        (void) add_named(w, n, "pool", QM_REF_VOLUME, image_flags(n), "volume");
    if (qm__walk_is(n, "source") && qm__walk_is(n->parent, "interface"))
        find_network(w, n);
    else
        (void) add_named(w, n, "network", QM_REF_NETWORK, 0, NULL);
    if (qm__walk_is(n, "target") && qm__walk_has(n, "managed", "no"))
        (void) add_named(w, n, "dev", QM_REF_LINK, 0, NULL);
    if (qm__walk_is(n, "source"))
        find_host_device(w, n);
}

/* --- the walk ------------------------------------------------------------ */

/* A character device that keeps trying to connect. */
static bool
reconnects(const xmlNode *n)
{
    return child_has(n, "reconnect", "enabled", "yes") &&
           qm__walk_has(n->parent, "type", "unix");
}

/* A start ejects a medium that is missing: see fit.c. */
static bool
is_needed(const xmlNode *n)
{
    return n->type == XML_ELEMENT_NODE && n->ns == NULL &&
           !is_one_of(n, ignored) && !qm__xml_is_drive(n) && !reconnects(n) &&
           !child_has(n, "source", "startupPolicy", "optional") &&
           !qm__walk_has(n, "enabled", "no") &&
           /* libvirt chooses these at each start */
           !(qm__walk_is(n, "source") &&
             (qm__walk_has(n->parent, "type", "pty") ||
              (qm__walk_is(n->parent, "reservations") &&
               qm__walk_has(n->parent, "managed", "yes"))));
}

/* "disk vda", "hostdev", "kernel" */
static char *
user_of(const xmlNode *n)
{
    g_autofree char *name =
        qm__walk_is(n, "disk") ? qm__xml_get(n, "target", "dev") : NULL;

    return g_strconcat((const char *) n->name, name != NULL ? " " : "", name,
                       NULL);
}

static void
visit(const walk *outer, const xmlNode *parent)
{
    static const char *const sections[] = {"domain", "os", "devices", NULL};

    for (const xmlNode *n = parent->children; n != NULL; n = n->next) {
        g_autofree char *user = NULL;
        walk w = *outer;

        if (!is_needed(n))
            continue;
        if (is_one_of(parent, sections))
            w.user = user = user_of(n);
        find_paths(&w, n);
        find_objects(&w, n);
        visit(&w, n);
    }
}

bool
qm__references_of_domain(const char *xml, GPtrArray *references, GError **error)
{
    const walk w = {references, "domain"};
    g_autoptr(xmlDoc) doc = NULL;

    if (!qm__walk_parse(xml, "the domain XML", &doc, error))
        return false;
    visit(&w, xmlDocGetRootElement(doc));
    return true;
}
