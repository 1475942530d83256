/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * Reading a domain XML.
 *
 * Invariant: what is accepted here can be started on one host after another,
 * and of what cannot be saved it is known why, as far as its XML can tell; and
 * each of its disks is either behind a gate, or nothing that QEMU would reach
 * over iSCSI by itself.
 */
#include "config.h"
#include <string.h>
#include <libxml/parser.h>
#include <uuid/uuid.h>
#include "domxml-internal.h"
#include "base/url.h"
#include "domain/iscsi/lun-source.h"

#define VCPUS_MAX 65535

void
qm__domxml_free(qm_domxml *d)
{
    if (d == NULL)
        return;
    g_free(d->name);
    g_free(d->type);
    g_free(d->first_disk);
    g_free(d->bound);
    g_strfreev(d->networks);
    g_clear_pointer(&d->disks, g_ptr_array_unref);
    g_clear_pointer(&d->devices, g_ptr_array_unref);
    g_free(d);
}

/* --- disks --- */

/* Part of a file name, and of XML that we make. */
static bool
is_target(const char *text)
{
    return text != NULL && text[0] != '\0' && strlen(text) < 32 &&
           strspn(text, G_CSET_a_2_z G_CSET_A_2_Z G_CSET_DIGITS) ==
               strlen(text);
}

static bool
add_gated(qm_domxml *d, qm_disk *disk, xmlNode *node, GError **error)
{
    if (!qm__xml_check_lun(node, disk, error))
        return qm__fail_prefixed(error, "domain XML: disk %s: ", disk->target);
    QM_EACH_IN (const qm_disk, other, d->disks)
        if (qm__url_same_lun(other->url, disk->url))
            return qm__domxml_invalid(error, "disks %s and %s are the same LUN",
                                      other->target, disk->target);
    g_ptr_array_add(d->disks, qm__disk_ref(disk));
    return true;
}

/* Other formats have metadata on the disk, and encryption has a header there,
 * which QEMU reads once, when it opens the disk. */
static bool
is_plain(const qm_disk *disk)
{
    return (disk->format == NULL || strcmp(disk->format, "raw") == 0) &&
           !disk->encrypted;
}

static bool
add_disk(qm_domxml *d, xmlNode *node, GHashTable *seen, GError **error)
{
    g_autoptr(qm_disk) disk = qm__xml_disk(node);
    xmlNode *source = qm__xml_child(node, "source");
    const char *target = disk->target;

    if (!is_target(target))
        return qm__domxml_invalid(
            error, "a <disk> without a proper <target dev='…'/>");
    if (!g_hash_table_add(seen, g_strdup(target)))
        return qm__domxml_invalid(error, "two disks have the target %s",
                                  target);
    if (source != NULL && qm__xml_next(source) != NULL)
        return qm__domxml_invalid(error, "disk %s: several <source> elements",
                                  target);
    if (qm__xml_hides_lun(node))
        return qm__domxml_invalid(
            error,
            "disk %s: name the LUN with type='network' and protocol='iscsi': a "
            "volume with mode='direct' has no gate",
            target);
    if (disk->drive)
        return true;
    d->n_disks++;
    d->plain_disks = d->plain_disks && is_plain(disk);
    if (d->first_disk == NULL)
        d->first_disk = g_strdup(target);
    if (disk->device && disk->path != NULL && !disk->read_only &&
        !disk->shareable)
        g_ptr_array_add(d->devices, qm__disk_ref(disk));
    return !disk->gated || add_gated(d, disk, node, error);
}

/* --- devices --- */

static bool
is_agent_channel(xmlNodePtr device)
{
    xmlNodePtr target = qm__xml_child(device, "target");

    return qm__walk_is(device, "channel") &&
           qm__walk_has(target, "type", "virtio") &&
           qm__walk_has(target, "name", "org.qemu.guest_agent.0");
}

static bool
read_devices(qm_domxml *d, xmlNodePtr devices, GError **error)
{
    g_autoptr(GHashTable) seen =
        g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);

    for (xmlNodePtr n = devices->children; n != NULL; n = n->next) {
        if (n->type != XML_ELEMENT_NODE)
            continue;
        if (is_agent_channel(n))
            d->has_agent = true;
        if (qm__walk_is(n, "disk") && !add_disk(d, n, seen, error))
            return false;
    }
    return d->n_disks > 0 ||
           qm__domxml_invalid(error,
                              "it has no disk; libvirt keeps the memory of a "
                              "saved domain only if there is one");
}

/* --- the rest --- */

static const struct {
    const char *name; /* as in libvirt's documentation */
    uint64_t bytes;
} units[] = {
    {"b", 1},
    {"bytes", 1},
    {"KB", 1000},
    {"k", 1024},
    {"KiB", 1024},
    {"MB", 1000000},
    {"M", 1 << 20},
    {"MiB", 1 << 20},
    {"GB", 1000000000},
    {"G", 1 << 30},
    {"GiB", 1 << 30},
    {"TB", UINT64_C(1000000000000)},
    {"T", UINT64_C(1) << 40},
    {"TiB", UINT64_C(1) << 40},
};

bool
qm__xml_size(const char *text, const char *unit, uint64_t *ret_bytes)
{
    guint64 number;

    for (size_t i = 0; i < G_N_ELEMENTS(units); i++) {
        if (g_ascii_strcasecmp(unit != NULL ? unit : "KiB", units[i].name) != 0)
            continue;
        if (text == NULL ||
            !g_ascii_string_to_unsigned(
                text, 10, 1, UINT64_MAX / units[i].bytes, &number, NULL))
            break;
        *ret_bytes = number * units[i].bytes;
        return true;
    }
    return false;
}

/* With NUMA cells <memory> may be left out. */
static bool
add_cells(qm_domxml *d, xmlNodePtr root)
{
    xmlNodePtr cell = qm__xml_child(qm__xml_child(root, "cpu"), "numa");

    for (cell = qm__xml_child(cell, "cell"); cell != NULL;
         cell = qm__xml_next(cell)) {
        g_autofree char *text = qm__walk_get(cell, "memory");
        g_autofree char *unit = qm__walk_get(cell, "unit");
        uint64_t bytes;

        if (!qm__xml_size(text, unit, &bytes) || bytes > UINT64_MAX - d->memory)
            return false;
        d->memory += bytes;
    }
    return d->memory > 0;
}

static bool
read_memory(qm_domxml *d, xmlNodePtr root, GError **error)
{
    xmlNodePtr memory = qm__xml_child(root, "memory");
    g_autofree char *text = qm__xml_content(root, "memory");
    g_autofree char *unit = qm__walk_get(memory, "unit");

    return (memory != NULL ? qm__xml_size(text, unit, &d->memory)
                           : add_cells(d, root)) ||
           qm__domxml_invalid(error, "<memory> is missing or invalid");
}

bool
qm__xml_uuid(const char *text, uint8_t *ret_uuid)
{
    char digits[2 * QM_UUID_LEN + 1] = "";
    size_t n = 0;

    for (; *text != '\0'; text++) {
        if (*text == '-' || g_ascii_isspace(*text))
            continue;
        if (!g_ascii_isxdigit(*text) || n == 2 * QM_UUID_LEN)
            return false;
        digits[n++] = *text;
    }
    for (size_t i = 0; i < QM_UUID_LEN; i++)
        ret_uuid[i] = (uint8_t) (g_ascii_xdigit_value(digits[2 * i]) * 16 +
                                 g_ascii_xdigit_value(digits[2 * i + 1]));
    return n == 2 * QM_UUID_LEN && !uuid_is_null(ret_uuid);
}

static bool
read_identity(qm_domxml *d, xmlNodePtr root, GError **error)
{
    g_autofree char *uuid = qm__xml_content(root, "uuid");
    g_autofree char *vcpus = qm__xml_content(root, "vcpu");
    guint64 number = 1;

    d->type = qm__walk_get(root, "type");
    d->name = qm__xml_content(root, "name");
    if (d->type == NULL)
        return qm__domxml_invalid(error, "<domain> has no type");
    if (d->name == NULL || d->name[0] == '\0' || strlen(d->name) >= QM_NAME_MAX)
        return qm__domxml_invalid(error,
                                  "<name> is missing, empty or longer than %d",
                                  QM_NAME_MAX - 1);
    for (const char *p = d->name; *p != '\0'; p++)
        if (g_ascii_iscntrl(*p))
            return qm__domxml_invalid(error,
                                      "<name> contains a control character");
    if (uuid == NULL)
        return qm__domxml_invalid(
            error, "<uuid> is missing; it is what ties the vault "
                   "to the VM; make one with uuidgen");
    if (!qm__xml_uuid(uuid, d->uuid))
        return qm__domxml_invalid(error, "<uuid> \"%s\" is not a UUID", uuid);
    if (vcpus != NULL &&
        !g_ascii_string_to_unsigned(vcpus, 10, 1, VCPUS_MAX, &number, NULL))
        return qm__domxml_invalid(
            error, "<vcpu> \"%s\" is not a number of CPUs", vcpus);
    d->vcpus = (unsigned) number;
    return true;
}

static bool
read_domain(qm_domxml *d, xmlNodePtr root, GError **error)
{
    xmlNodePtr devices = qm__xml_child(root, "devices");

    if (!qm__walk_is(root, "domain"))
        return qm__domxml_invalid(error, "it describes a <%s>, not a <domain>",
                                  (const char *) root->name);
    if (!read_identity(d, root, error) || !read_memory(d, root, error))
        return false;
    if (devices == NULL)
        return qm__domxml_invalid(error, "<devices> is missing");
    /* libvirt takes the disks of all of them. */
    if (qm__xml_next(devices) != NULL)
        return qm__domxml_invalid(error, "several <devices> elements");
    qm__domxml_read_bound(d, root);
    return read_devices(d, devices, error);
}

static bool
parse_text(const char *xml, xmlDocPtr *ret_doc, GError **error)
{
    const int options =
        XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING;
    size_t length = strlen(xml);
    xmlParserCtxtPtr context;
    g_autoptr(xmlDoc) doc = NULL;

    if (length > QM_XML_MAX)
        return qm__domxml_invalid(error,
                                  "it has %zu KiB, and the limit is %d KiB",
                                  (length + 1023) / 1024, QM_XML_MAX / 1024);
    context = xmlNewParserCtxt();
    if (context == NULL)
        g_error("out of memory");
    doc = xmlCtxtReadMemory(context, xml, (int) length, "domain.xml", NULL,
                            options);
    if (doc == NULL) {
        const xmlError *e = xmlCtxtGetLastError(context);
        g_autofree char *text =
            g_strdup(e != NULL && e->message != NULL ? e->message : "unknown");

        (void) qm__domxml_invalid(error, "line %d: %s", e != NULL ? e->line : 0,
                                  g_strchomp(text));
        xmlFreeParserCtxt(context);
        return false;
    }
    xmlFreeParserCtxt(context);
    if (xmlGetIntSubset(doc) != NULL) /* entities: nothing good */
        return qm__domxml_invalid(error, "a DOCTYPE is not allowed");
    *ret_doc = g_steal_pointer(&doc);
    return true;
}

bool
qm__domxml_load(const char *xml, xmlDocPtr *ret_doc, qm_domxml **ret,
                GError **error)
{
    g_autoptr(qm_domxml) d = g_new0(qm_domxml, 1);
    g_autoptr(xmlDoc) doc = NULL;

    d->plain_disks = true; /* until one is not */
    d->disks = qm__disks_new();
    d->devices = qm__disks_new();
    if (!parse_text(xml, &doc, error) ||
        !read_domain(d, xmlDocGetRootElement(doc), error))
        return false;
    *ret_doc = g_steal_pointer(&doc);
    *ret = g_steal_pointer(&d);
    return true;
}

bool
qm__domxml_parse(const char *xml, qm_domxml **ret, GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;

    return qm__domxml_load(xml, &doc, ret, error);
}
