/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Copyright (C) 2026 the quickmig authors */
#include "config.h"
#include <inttypes.h>
#include <string.h>
#include "base/strv.h"
#include "import-xml.h"
#include "domain/domxml-internal.h"

#define KIB 1024

/* --- before it is converted ---------------------------------------------- */

/* Empty: it is not there. */
static const char *
after(const char *text, const char *label)
{
    const char *at = strstr(text, label);

    return at != NULL ? at + strlen(label) : "";
}

/* A line each: Bridge "lan" mac: 52:54:… [vmxnet3] */
static void
guess_interfaces(const char *said, GString *xml)
{
    g_auto(GStrv) lines = g_strsplit(after(said, "\nNICs:\n"), "\n", -1);

    for (size_t i = 0; lines[i] != NULL; i++) {
        const char *line = g_strchug(lines[i]);
        const char *first = strchr(line, '"'), *last = strrchr(line, '"');
        const char *kind = g_str_has_prefix(line, "Bridge ")    ? "bridge"
                           : g_str_has_prefix(line, "Network ") ? "network"
                                                                : NULL;
        g_autofree char *name = NULL, *one = NULL;

        if (kind == NULL || first == last)
            return;
        name = g_strndup(first + 1, (gsize) (last - first - 1));
        one = g_markup_printf_escaped("<interface type='%s'><source %s='%s'/>"
                                      "</interface>",
                                      kind, kind, name);
        g_string_append(xml, one);
    }
}

char *
qm__import_guess(const char *said, const char *name)
{
    uint64_t bytes = g_ascii_strtoull(after(said, "memory: "), NULL, 10);
    uint64_t cpus = g_ascii_strtoull(after(said, "nr vCPUs: "), NULL, 10);
    g_autofree char *head = g_markup_printf_escaped(
        "<domain type='kvm'><name>%s</name>"
        "<memory unit='KiB'>%" PRIu64 "</memory><vcpu>%" PRIu64 "</vcpu>"
        "<os><type arch='x86_64'>hvm</type></os><devices>"
        "<disk type='file'><source file='/dev/null'/><target "
        "dev='vda'/></disk>",
        name, bytes / KIB, MAX(cpus, 1));
    GString *xml = g_string_new(head);

    guess_interfaces(said, xml);
    g_string_append(xml, "</devices></domain>");
    return g_string_free(xml, FALSE);
}

/* --- for this host ------------------------------------------------------- */

/* A window on this host's screen, which libvirt has none of. */
static void
fit_display(xmlNode *graphics)
{
    if (!qm__walk_has(graphics, "type", "sdl"))
        return;
    qm__xml_set(graphics, "type", "vnc");
    qm__xml_set(graphics, "autoport", "yes");
}

/* The new one may be a bridge where the old one was a network. */
static void
fit_interface(xmlNode *interface, const qm_import_host *here)
{
    static const char *const kinds[] = {"network", "bridge"};
    xmlNode *source = qm__walk_child(interface, "source");

    for (size_t i = 0; source != NULL && i < G_N_ELEMENTS(kinds); i++) {
        g_autofree char *name = qm__walk_get(source, kinds[i]);
        const char *with =
            name != NULL ? qm__strv_value((GStrv) here->map, name) : NULL;
        const char *kind;

        if (with == NULL || strcmp(with, name) == 0)
            continue;
        kind = kinds[g_strv_contains(here->networks, with) ? 0 : 1];
        (void) xmlUnsetProp(source, BAD_CAST kinds[i]); /* it has it */
        qm__xml_set(source, kind, with);
        qm__xml_set(interface, "type", kind);
        return;
    }
}

bool
qm__import_fit(const char *xml, const qm_import_host *here, char **ret_xml,
               GError **error)
{
    g_autoptr(xmlDoc) doc = NULL;
    xmlNode *root, *devices;

    if (!qm__walk_parse(xml, "virt-v2v's XML", &doc, error))
        return false;
    root = xmlDocGetRootElement(doc);
    if (!here->kvm && qm__walk_has(root, "type", "kvm"))
        qm__xml_set(root, "type", "qemu");
    if (qm__walk_child(root, "uuid") == NULL) {
        g_autofree char *uuid = g_uuid_string_random();

        if (xmlNewChild(root, NULL, BAD_CAST "uuid", BAD_CAST uuid) == NULL)
            g_error("out of memory");
    }
    devices = qm__walk_child(root, "devices");
    if (devices != NULL && !here->vsock)
        qm__walk_drop(qm__walk_child(devices, "vsock"));
    for (xmlNode *n = devices != NULL ? devices->children : NULL; n != NULL;
         n = n->next)
        if (qm__walk_is(n, "graphics"))
            fit_display(n);
        else if (qm__walk_is(n, "interface"))
            fit_interface(n, here);
    *ret_xml = qm__walk_text(doc, root);
    return true;
}
