/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
/*
 * A disk's <source> and <backingStore> are replaced for the destination, so
 * anything in them that changes what the guest reads has to be known.  The
 * table is an allow-list: what a newer libvirt adds is refused.
 */
#include "config.h"
#include <string.h>
#include "domxml-internal.h"
#include "disk-schema.h"

/* An allowed element without a row is kept or dropped as a whole. */
static const struct {
    const char *element, *attributes, *children;
} schema[] = {
    {"disk", "type device model snapshot",
     "driver source backingStore encryption auth target address alias acpi "
     "boot readonly serial wwn vendor product geometry blockio iotune "
     "throttlefilters"},
    {"backingStore", "type index", "format source backingStore"},
    {"source",
     "file dev index startupPolicy protocol name query tls tlsHostname",
     "encryption seclabel host auth initiator config snapshot ssl cookies "
     "timeout readahead reconnect identity knownHosts"},
    {"encryption", "format engine", "secret"},
};

static bool
is_listed(const char *list, const xmlChar *name)
{
    g_auto(GStrv) names = g_strsplit(list, " ", -1);

    return g_strv_contains((const char *const *) names, (const char *) name);
}

static char *
unknown_in(const xmlNode *node, const char *attributes, const char *children)
{
    for (const xmlAttr *a = node->properties; a != NULL; a = a->next)
        if (!is_listed(attributes, a->name))
            return g_strdup_printf("<%s %s=...>", node->name, a->name);
    for (const xmlNode *n = node->children; n != NULL; n = n->next)
        if (n->type == XML_ELEMENT_NODE && !is_listed(children, n->name))
            return g_strdup_printf("<%s>", n->name);
    return NULL;
}

static bool
is_qemu_luks(xmlNode *encryption)
{
    g_autofree char *engine = qm__walk_get(encryption, "engine");

    return qm__walk_has(encryption, "format", "luks") &&
           (engine == NULL || strcmp(engine, "qemu") == 0) &&
           xmlChildElementCount(encryption) == 1;
}

char *
qm__disk_unknown_part(const qm_disk *layer)
{
    g_autoptr(xmlDoc) doc = NULL;
    char *found = NULL;
    xmlNode *disk = qm__xml_open(layer->xml, "a disk", &doc, NULL);

    if (disk == NULL)
        return g_strdup("a syntax error");
    for (xmlNode *n = disk; n != NULL && found == NULL;
         n = qm__walk_next(disk, n)) {
        if (qm__walk_is(n, "encryption") && !is_qemu_luks(n))
            return g_strdup(
                "<encryption> other than QEMU's LUKS with one secret");
        for (size_t i = 0; i < G_N_ELEMENTS(schema); i++)
            if (qm__walk_is(n, schema[i].element))
                found = unknown_in(n, schema[i].attributes, schema[i].children);
    }
    return found;
}
